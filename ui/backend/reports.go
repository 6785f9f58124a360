package backend

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/server"
)

// Limits on the stored reports: the number per consumer group, the total number, and the size of one.
const (
	maxReportsPerGroup = 20
	maxReports         = 200
	maxReportBytes     = 4 << 20
)

// Reports stores the reports of group checks, one per file, named by time and group.
type Reports struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	mu sync.Mutex
}

var reportFile = regexp.MustCompile(`^\d{13}-[0-9a-f]{16}\.json$`)

// groupHash hashes a group name for use in a file name, because not all group names are valid file names.
func groupHash(group string) string {
	sum := sha256.Sum256([]byte(group))
	return hex.EncodeToString(sum[:8])
}

// Keep implements server.Reports.
func (k *Reports) Keep(r *groups.Report) (id string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.FS.MkdirAll(k.Dir); err != nil {
		return "", err
	}
	all, err := k.names()
	if err != nil {
		return "", err
	}
	at := r.At
	for id = ""; id == "" || slices.Contains(all, id+".json"); at++ {
		id = fmt.Sprintf("%013d-%s", at, groupHash(r.Group))
	}
	r.ID = id
	body, err := statefile.Encode(r)
	if err == nil && len(body) > maxReportBytes {
		err = fmt.Errorf("report of %d bytes exceeds the limit of %d bytes", len(body), maxReportBytes)
	}
	if err == nil {
		err = vfs.WriteFileAtomic(k.FS, filepath.Join(k.Dir, id+".json"), body)
	}
	if err != nil {
		return "", err
	}
	return id, k.prune(append(all, id+".json"), groupHash(r.Group))
}

// prune deletes the oldest reports that exceed the group's limit or the total limit.
func (k *Reports) prune(all []string, group string) error {
	slices.Sort(all)
	var own []string
	for _, name := range all {
		if strings.Contains(name, group) {
			own = append(own, name)
		}
	}
	old := own[:max(0, len(own)-maxReportsPerGroup)]
	for _, name := range all[:max(0, len(all)-maxReports)] {
		if !slices.Contains(old, name) {
			old = append(old, name)
		}
	}
	for _, name := range old {
		if err := k.FS.Remove(filepath.Join(k.Dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func (k *Reports) names() ([]string, error) {
	all, err := k.FS.List(k.Dir)
	return slices.DeleteFunc(all, func(name string) bool { return !reportFile.MatchString(name) }), err
}

// OfGroup implements server.Reports.
func (k *Reports) OfGroup(group string) (list []groups.Report, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.FS.MkdirAll(k.Dir); err != nil {
		return nil, err
	}
	all, err := k.names()
	if err != nil {
		return nil, err
	}
	for _, name := range all {
		if !strings.Contains(name, groupHash(group)) {
			continue
		}
		var r groups.Report
		file := filepath.Join(k.Dir, name)
		if err := statefile.Read(k.FS, file, maxReportBytes, &r); errors.Is(err, statefile.ErrDamaged) {
			k.Log.Warn("the report of a group check is lost; run the check again", "group", group,
				"err", errors.Join(err, k.FS.Remove(file)))
			continue
		} else if err != nil {
			return nil, err
		}
		if r.Group == group {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b groups.Report) int { return cmp.Compare(b.ID, a.ID) })
	return list, nil
}

// Delete implements server.Reports.
func (k *Reports) Delete(group, id string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	all, err := k.names()
	if err != nil {
		return err
	}
	if !slices.Contains(all, id+".json") || !strings.HasSuffix(id, groupHash(group)) {
		return server.ErrNoReport
	}
	return k.FS.Remove(filepath.Join(k.Dir, id+".json"))
}
