package site

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const lostDirName = "site.lost"

// lostDir returns the directory for what a promotion has left out. Only an operator deletes it.
func lostDir(dataDir string, epoch uint64) string {
	return filepath.Join(dataDir, lostDirName, strconv.FormatUint(epoch, 10))
}

// A tail is a file with the entries that a replica had beyond a promotion, as a portable segment. A replica that had none
// leaves an empty tail, which tells it from a replica that has lost its disk.
type tail struct {
	Epoch uint64 `json:"epoch"`
	Group string `json:"brokerGroup"`
	Term  uint64 `json:"term"` // of the last entry
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Kept lists the copies of the replica's files of long-kept messages and dead letters, in the order of the log. There are
	// none unless retention had deleted entries beyond the promotion.
	Kept []keptFile `json:"kept,omitempty"`
}

type keptFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// keptDir returns the directory of the files in Kept.
func (t *tail) keptDir(dataDir string) string {
	return strings.TrimSuffix(t.path(dataDir), ".entries") + ".kept"
}

const tailName = "%d-%d-%d.entries"

func (t *tail) path(dataDir string) string {
	return filepath.Join(lostDir(dataDir, t.Epoch), t.Group, fmt.Sprintf(tailName, t.Term, t.First, t.Last))
}

// compare orders tails as raft orders logs. Of a majority's logs, the greatest has every committed entry.
func (t *tail) compare(o *tail) int {
	return cmp.Or(cmp.Compare(t.Term, o.Term), cmp.Compare(t.Last, o.Last), cmp.Compare(o.First, t.First))
}

// setAside implements shard.Epoch.SetAside.
func (a *Agent) setAside(group string, r shard.Remainder) (err error) {
	if a.restored {
		return nil
	}
	log, disk := r.Log, vfs.OS{}
	t := tail{Group: group, First: r.First, Last: log.LastIndex()}
	if t.Term, err = log.Term(t.Last); err != nil {
		return err
	}
	t.Epoch = a.self.History.fork(group, t.Term).Epoch
	name := t.path(a.o.Conf.Dir)
	if err := disk.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	for _, from := range r.Kept { // before the tail, whose presence says that they are complete
		if err := copyFile(r.FS, from, t.keptDir(a.o.Conf.Dir)); err != nil {
			return err
		}
	}
	if t.First > t.Last {
		return vfs.WriteFileAtomic(disk, name, nil)
	}
	segment, err := portable.SegmentOf(log, t.First, t.Last)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(name+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, chunkBytes)
	if err := errors.Join(portable.Write(w, log, segment), w.Flush(), f.Sync(), f.Close()); err != nil {
		return err
	}
	a.o.Log.Warn("saved the entries that the promoted site does not have (contrail site lost)", "broker", group, "file", name)
	return errors.Join(os.Rename(f.Name(), name), disk.SyncDir(filepath.Dir(name)))
}

// copyFile durably copies a file, which may be in tiered storage, into a local directory.
func copyFile(source vfs.FS, name, dir string) error {
	from, err := source.OpenRead(name)
	if err != nil {
		return err
	}
	defer from.Close()
	size, err := from.Size()
	if err = errors.Join(err, vfs.OS{}.MkdirAll(dir)); err != nil {
		return err
	}
	to, err := os.OpenFile(filepath.Join(dir, filepath.Base(name)), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, bufio.NewReaderSize(io.NewSectionReader(from, 0, size), chunkBytes))
	return errors.Join(err, to.Sync(), to.Close(), vfs.OS{}.SyncDir(dir))
}

// lostRequest asks for the list of a node's tails or, with Tail, for the bytes of one from Offset on. With Kept too, it asks for the
// bytes of that file.
type lostRequest struct {
	Tail   *tail  `json:"tail,omitempty"`
	Kept   string `json:"kept,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

func (a *Agent) serveLost(q lostRequest) (any, error) {
	names, _ := fs.Glob(os.DirFS(a.o.Conf.Dir), lostDirName+"/*/*/*.entries")
	var all []tail
	for _, name := range names {
		parts := strings.Split(name, "/")
		t := tail{Group: parts[2]}
		t.Epoch, _ = strconv.ParseUint(parts[1], 10, 64)
		if _, err := fmt.Sscanf(parts[3], tailName, &t.Term, &t.First, &t.Last); err != nil {
			continue
		}
		files, err := os.ReadDir(t.keptDir(a.o.Conf.Dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, file := range files {
			info, err := file.Info()
			if err != nil {
				return nil, err
			}
			t.Kept = append(t.Kept, keptFile{file.Name(), info.Size()})
		}
		all = append(all, t)
	}
	if q.Tail == nil {
		return all, nil
	}
	i := slices.IndexFunc(all, func(t tail) bool { return t.Epoch == q.Tail.Epoch && t.Group == q.Tail.Group && t.compare(q.Tail) == 0 })
	if i < 0 || q.Kept != "" && !slices.ContainsFunc(all[i].Kept, func(k keptFile) bool { return k.Name == q.Kept }) {
		return nil, fs.ErrNotExist
	}
	name := all[i].path(a.o.Conf.Dir)
	if q.Kept != "" {
		name = filepath.Join(all[i].keptDir(a.o.Conf.Dir), q.Kept)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, q.Offset, chunkBytes))
}
