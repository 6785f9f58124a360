package reports

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	backupsFile         = "backups.json" // in the data directory
	maxBackupsFileBytes = 64 << 10
)

// Backups persists the outcome of the latest backups, as reported by the backup command.
type Backups struct {
	mu   sync.Mutex
	file string
	last inspect.Backups
}

// Open loads the outcome from the data directory.
func (k *Backups) Open(dir string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.file = filepath.Join(dir, backupsFile)
	if err := statefile.Read(vfs.OS{}, k.file, maxBackupsFileBytes, &k.last); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Last returns the outcome.
func (k *Backups) Last() inspect.Backups {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last
}

// Update records the end of a backup.
func (k *Backups) Update(report inspect.Backups) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = k.last.Newest(report)
	if k.file == "" {
		return nil
	}
	return statefile.Write(vfs.OS{}, k.file, k.last)
}
