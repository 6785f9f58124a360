package site

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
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

// A Tail is a file with the entries that a replica had beyond a promotion, as a portable segment. A replica that had none
// leaves an empty tail, which tells it from a replica that has lost its disk.
type Tail struct {
	Epoch uint64 `json:"epoch"`
	Group string `json:"brokerGroup"`
	Term  uint64 `json:"term"` // of the last entry
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Kept lists the copies of the replica's files of long-kept messages and dead letters, in the order of the log. There are
	// none unless retention had deleted entries beyond the promotion.
	Kept []KeptFile `json:"kept,omitempty"`
}

// A KeptFile is a file of a Tail.
type KeptFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// keptDir returns the directory of the files in Kept.
func (t *Tail) keptDir(dataDir string) string {
	return strings.TrimSuffix(t.path(dataDir), ".entries") + ".kept"
}

const tailName = "%d-%d-%d.entries"

func (t *Tail) path(dataDir string) string {
	return filepath.Join(lostDir(dataDir, t.Epoch), t.Group, fmt.Sprintf(tailName, t.Term, t.First, t.Last))
}

// compare orders tails as raft orders logs. Of a majority's logs, the greatest has every committed entry.
func (t *Tail) compare(o *Tail) int {
	return cmp.Or(cmp.Compare(t.Term, o.Term), cmp.Compare(t.Last, o.Last), cmp.Compare(o.First, t.First))
}

// setAside implements shard.Epoch.SetAside.
func (s *Store) setAside(h History, group string, r shard.Remainder) (err error) {
	log, disk := r.Log, s.Disk
	t := Tail{Group: group, First: r.First, Last: log.LastIndex()}
	if t.Term, err = log.Term(t.Last); err != nil {
		return err
	}
	t.Epoch = h.fork(group, t.Term).Epoch
	name := t.path(s.Conf.Dir)
	if err := disk.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	for _, from := range r.Kept { // before the tail, whose presence says that they are complete
		if err := s.copyFile(r.FS, from, t.keptDir(s.Conf.Dir)); err != nil {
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
	if err := disk.Save(name+".tmp", func(w io.Writer) error { return portable.Write(w, log, segment) }); err != nil {
		return err
	}
	s.Log.Warn("saved the entries that the promoted site does not have (contrail site lost)", "broker", group, "file", name)
	return errors.Join(disk.Rename(name+".tmp", name), disk.SyncDir(filepath.Dir(name)))
}

// copyFile durably copies a file, which may be in tiered storage, into a local directory.
func (s *Store) copyFile(source vfs.FS, name, dir string) error {
	from, err := source.OpenRead(name)
	if err != nil {
		return err
	}
	defer from.Close()
	size, err := from.Size()
	if err = errors.Join(err, s.Disk.MkdirAll(dir)); err != nil {
		return err
	}
	err = s.Disk.Save(filepath.Join(dir, filepath.Base(name)), func(w io.Writer) error {
		_, err := io.Copy(w, bufio.NewReaderSize(io.NewSectionReader(from, 0, size), int(min(size, chunkBytes))))
		return err
	})
	return errors.Join(err, s.Disk.SyncDir(dir))
}

// LostRequest asks for the list of a node's tails or, with Tail, for the bytes of one from Offset on. With Kept too, it asks for the
// bytes of that file.
type LostRequest struct {
	Tail   *Tail  `json:"tail,omitempty"`
	Kept   string `json:"kept,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// Tails lists the node's tails.
func (s *Store) Tails() (all []Tail, _ error) {
	for _, name := range s.Disk.Glob(s.Conf.Dir, lostDirName+"/*/*/*.entries") {
		parts := strings.Split(name, "/")
		t := Tail{Group: parts[2]}
		t.Epoch, _ = strconv.ParseUint(parts[1], 10, 64)
		if _, err := fmt.Sscanf(parts[3], tailName, &t.Term, &t.First, &t.Last); err != nil {
			continue
		}
		dir := t.keptDir(s.Conf.Dir)
		files, err := s.Disk.List(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, file := range files {
			size, err := s.Disk.Size(filepath.Join(dir, file))
			if err != nil {
				return nil, err
			}
			t.Kept = append(t.Kept, KeptFile{file, size})
		}
		all = append(all, t)
	}
	return all, nil
}

// ReadTail returns the chunk that q names. It is empty at the end of the file.
func (s *Store) ReadTail(q LostRequest) ([]byte, error) {
	all, err := s.Tails()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(t Tail) bool { return t.Epoch == q.Tail.Epoch && t.Group == q.Tail.Group && t.compare(q.Tail) == 0 })
	if i < 0 || q.Kept != "" && !slices.ContainsFunc(all[i].Kept, func(k KeptFile) bool { return k.Name == q.Kept }) {
		return nil, fs.ErrNotExist
	}
	name := all[i].path(s.Conf.Dir)
	if q.Kept != "" {
		name = filepath.Join(all[i].keptDir(s.Conf.Dir), q.Kept)
	}
	f, err := s.Disk.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, q.Offset, chunkBytes))
}
