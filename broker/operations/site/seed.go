package site

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A seed is a copy of a whole log, made like a restore from a backup. The old log stays in use until the seed is
// finished, so the standby can be promoted in the meantime. If the disk cannot hold both, the old log loses the
// segments that the primary has deleted.
const (
	seedDir      = "site.incoming" // in the data directory, with a subdirectory for each broker group
	seedPartial  = "partial"
	seedFinished = "finished"
	chunkBytes   = 1 << 20
)

var errNoCheckpoint = errors.New("the source has no checkpoint yet")

// A Source is another node's replica during one fetch. Its first four methods are those of a shard.BackupSource. They fail with
// backup.ErrGone if retention has deleted the data, and with backup.ErrUnavailable if the node cannot be reached.
type Source interface {
	Inventory(ctx context.Context) (shard.Inventory, error)
	Entries(ctx context.Context, first, last uint64) ([]byte, error)
	Checkpoint(ctx context.Context, applied uint64, off int64, n int) ([]byte, error)
	Letters(ctx context.Context, of shard.LetterFileInfo, off int64, n int) ([]byte, error)
	// Copying passes the progress of a seed to Follower.Copying.
	Copying(done, total int64)
	// Retry waits after a seed has found the node unavailable, and may change to another that has the entries up to last. It returns
	// false if the seed must give up; see Follower.CopyAwaited.
	Retry(ctx context.Context, tries int, last uint64) bool
}

// Fetch returns the next entries as a portable segment. If the mirror lacks their predecessors, it makes a seed instead.
func (s *Store) Fetch(ctx context.Context, x Fetch, from Source, clock func() time.Time) (segment []byte, seeded bool, err error) {
	if x.First == 1 {
		if err := s.seed(ctx, x, from, clock); !errors.Is(err, errNoCheckpoint) {
			return nil, err == nil, err
		}
	}
	if segment, err = from.Entries(ctx, x.First, x.Last); !errors.Is(err, backup.ErrGone) {
		return segment, false, err
	}
	err = s.seed(ctx, x, from, clock)
	return nil, err == nil, err
}

func (s *Store) seed(ctx context.Context, x Fetch, from Source, clock func() time.Time) error {
	if x.diverged != nil {
		return x.diverged
	}
	inv, err := from.Inventory(ctx)
	if err != nil {
		return err
	}
	if inv.Checkpoint.Applied == 0 || len(inv.Runs) == 0 {
		return errNoCheckpoint
	}
	c, disk := s.Conf, s.Disk
	dir, total := filepath.Join(c.Dir, seedDir, x.Group), inv.Runs[len(inv.Runs)-1].End-inv.Runs[0].Pos
	partial := filepath.Join(dir, seedPartial)
	if err := errors.Join(disk.RemoveAll(partial), disk.MkdirAll(dir)); err != nil {
		return err
	}
	if err := s.checkSpace(&inv, total+s.letterSpace(&inv, dir)+3*c.SegmentBytes); err != nil {
		return err
	}
	s.Log.Info("copying the whole log", "broker", x.Group, "from", x.From.Addr, "bytes", total)
	from.Copying(0, total)
	in, err := s.fetchState(ctx, from, &inv, dir)
	if err != nil {
		return err
	}
	segment, err := from.Entries(ctx, inv.Runs[0].First, inv.Applied)
	if err == nil {
		in.First, err = portable.Parse(segment)
	}
	if err != nil {
		return err
	}
	now := clock() // segments are dated by their entries, so that they expire as at the primary
	in.Entries = func(ctx context.Context, add func(seglog.Record) error) error {
		for {
			got, err := portable.Read(bytes.NewReader(segment), func(r seglog.Record) error {
				if b, err := entry.Decode(r.Data); r.Type == 0 && err == nil && b.NowMicros != 0 {
					now = time.UnixMicro(b.NowMicros)
				}
				return add(r)
			})
			if err != nil || got.Last == inv.Applied {
				return err
			}
			from.Copying(got.End-in.First.Pos, total)
			// Other broker groups write to the disk too.
			if err := s.checkSpace(&inv, total-(got.End-in.First.Pos)+c.SegmentBytes); err != nil {
				return err
			}
			if segment, err = persistentEntries(ctx, from, got.Last+1, inv.Applied); err != nil {
				return err
			}
		}
	}
	_, err = shard.Restore(ctx, shard.Options{FS: disk, Dir: partial, ID: c.Node, Mirror: true,
		SegmentBytes: c.SegmentBytes, Now: func() time.Time { return now }}, in)
	if err != nil {
		return errors.Join(err, disk.RemoveAll(partial))
	}
	return errors.Join(disk.Rename(partial, filepath.Join(dir, seedFinished)), disk.SyncDir(dir))
}

// noSpaceError means that the rest of a seed does not fit on the disk.
type noSpaceError struct {
	error
	first int64 // position at which the source's log starts
}

func (s *Store) checkSpace(inv *shard.Inventory, need int64) error {
	if _, free, err := s.Disk.Usage(s.Conf.Dir); err == nil && free < need {
		return noSpaceError{fmt.Errorf("a copy of the log needs %s, but %s has %s free", format.Bytes(need), s.Conf.Dir,
			format.Bytes(free)), inv.Runs[0].Pos}
	}
	return nil
}

// letterSpace returns the space for the files of retained messages, which are downloaded into dir and then copied.
func (s *Store) letterSpace(inv *shard.Inventory, dir string) (sum int64) {
	for _, l := range inv.Letters {
		sum += l.Bytes
		if _, missing := s.Disk.Size(downloadName(dir, l)); missing != nil {
			sum += l.Bytes
		}
	}
	return sum
}

func downloadName(dir string, l shard.LetterFileInfo) string {
	return filepath.Join(dir, fmt.Sprintf("%d-%08x", l.Segment, l.Sum))
}

// persistentEntries is like Source.Entries, but waits out failures, so that a long copy does not start over.
func persistentEntries(ctx context.Context, from Source, first, last uint64) ([]byte, error) {
	for tries := 0; ; tries++ {
		segment, err := from.Entries(ctx, first, last)
		if !errors.Is(err, backup.ErrUnavailable) || !from.Retry(ctx, tries, last) {
			return segment, err
		}
	}
}

// fetchState fetches a checkpoint, and downloads into dir the dead-letter files that an earlier attempt has not.
func (s *Store) fetchState(ctx context.Context, from Source, inv *shard.Inventory, dir string) (in shard.RestoreInput, err error) {
	whole := func(size int64, read func(off int64, n int) ([]byte, error)) (all []byte, _ error) {
		for off := int64(0); off < size; off += chunkBytes {
			b, err := read(off, int(min(chunkBytes, size-off)))
			if err != nil {
				return nil, err
			}
			all = append(all, b...)
		}
		return all, nil
	}
	in.Checkpoint, err = whole(inv.Checkpoint.Bytes, func(off int64, n int) ([]byte, error) {
		return from.Checkpoint(ctx, inv.Checkpoint.Applied, off, n)
	})
	for _, l := range inv.Letters {
		name := downloadName(dir, l)
		in.Letters = append(in.Letters, name)
		if _, missing := s.Disk.Size(name); err == nil && missing != nil {
			var b []byte
			b, err = whole(l.Bytes, func(off int64, n int) ([]byte, error) { return from.Letters(ctx, l, off, n) })
			if err == nil {
				err = vfs.WriteFileAtomic(s.Disk, name, b)
			}
		}
	}
	return in, err
}

// installSeed replaces the log in logDir with a finished seed, if there is one, and deletes an unfinished one.
func (s *Store) installSeed(group, logDir string) error {
	dir := filepath.Join(s.Conf.Dir, seedDir, group)
	finished := filepath.Join(dir, seedFinished)
	if _, err := s.Disk.Size(finished); err == nil {
		if err := s.Disk.Rename(logDir, logDir+discardedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := s.Disk.Rename(finished, logDir); err != nil {
			return err
		}
	}
	return s.Disk.RemoveAll(dir)
}
