package keyring

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// keyCopy is the second copy of a single node's key. The key's own file cannot hold a checksum, because operators
// create, copy and rename it.
type keyCopy struct {
	Key []byte `json:"key"`
}

// loadPrimaryKey returns the key in the file at path. It restores a missing or damaged file from its second copy, and
// generates a key on the first start and after the operator has renamed the file to make it the secondary key.
func loadPrimaryKey(path string, secondary []byte, log *slog.Logger) ([]byte, error) {
	stored, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("dir: %w", err)
	}
	var second keyCopy
	copyPath := path + statefile.CopySuffix
	copyErr := statefile.Read(vfs.OS{}, copyPath, 1<<10, &second)
	if copyErr != nil && !statefile.Lost(copyErr) {
		return nil, fmt.Errorf("dir: %w", copyErr)
	}
	zeroed := bytes.Equal(stored, make([]byte, keyFileBytes))
	key := stored
	switch {
	case len(second.Key) == keyFileBytes && !bytes.Equal(second.Key, secondary) && damagedKey(stored, second.Key):
		log.Warn("the key file is missing or damaged; restoring it from its copy", "file", path)
		key = second.Key
	case (len(stored) != keyFileBytes || zeroed) && errors.Is(copyErr, statefile.ErrDamaged):
		return nil, fmt.Errorf("%s and its copy are both damaged: put your backup of the key in its place, or delete "+
			"both files to start with a new key, with which stored secrets cannot be read", path)
	case len(stored) != keyFileBytes || zeroed:
		if err == nil { // earlier releases made no copy, and started in this case
			log.Error("the key file is damaged and has no copy; generating a new key, with which stored secrets cannot be read",
				"file", path, "movedTo", path+".damaged", "err", os.Rename(path, path+".damaged"))
		}
		key = make([]byte, keyFileBytes)
		_, _ = rand.Read(key)
	}
	if !bytes.Equal(key, stored) {
		if err := vfs.WriteFileAtomic(vfs.OS{}, path, key); err != nil {
			return nil, err
		}
	}
	if !bytes.Equal(key, second.Key) {
		if err := statefile.Write(vfs.OS{}, copyPath, keyCopy{key}); err != nil {
			log.Warn("cannot write the copy of the key file", "file", copyPath, "err", err)
		}
	}
	return key, nil
}

// damagedKey reports whether stored is what remains of key, as opposed to key itself or another key that the operator
// put in its place. Two random keys have almost no bytes in common.
func damagedKey(stored, key []byte) bool {
	if len(stored) != len(key) {
		return true
	}
	related := 0
	for i, b := range stored {
		if b == key[i] || b == 0 {
			related++
		}
	}
	return related >= len(key)/2 && !bytes.Equal(stored, key)
}
