package site

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A seed is a copy of a whole log, made like a restore from a backup. The old log stays in use until the seed is
// finished, so the standby can be promoted in the meantime.
const (
	seedDir      = "site.incoming" // in the data directory, with a subdirectory for each broker group
	seedPartial  = "partial"
	seedFinished = "finished"
	chunkBytes   = 1 << 20
)

var errNoCheckpoint = errors.New("the source has no checkpoint yet")

func (f *follower) setCopying(done, total int64) {
	f.a.mu.Lock()
	defer f.a.mu.Unlock()
	f.problem, f.copying = "", fmt.Sprintf("copying the whole log, %s of %s", format.Bytes(done), format.Bytes(total))
}

func (f *follower) seed(ctx context.Context, from *peer) error {
	f.a.mu.Lock()
	diverged := f.diverged
	f.a.mu.Unlock()
	if diverged != nil {
		return diverged
	}
	inv, err := ask(ctx, f, from, func(k *admin.Replica) (backup.ReplicaInventory, error) { return k.State(ctx, 0) })
	if err != nil {
		return err
	}
	if inv.Checkpoint.Applied == 0 || len(inv.Runs) == 0 {
		return errNoCheckpoint
	}
	c, disk := f.a.o.Conf, vfs.OS{}
	dir, total := filepath.Join(c.Dir, seedDir, f.Name), inv.Runs[len(inv.Runs)-1].End-inv.Runs[0].Pos
	partial := filepath.Join(dir, seedPartial)
	if err := errors.Join(os.RemoveAll(partial), disk.MkdirAll(dir)); err != nil {
		return err
	}
	if _, free, err := disk.Usage(dir); err == nil && free < total+3*c.SegmentBytes {
		return fmt.Errorf("a copy of the log needs %s and three segments, but %s has %s free", format.Bytes(total), c.Dir,
			format.Bytes(free))
	}
	f.a.o.Log.Info("copying the whole log", "broker", f.Name, "from", from.addr, "bytes", total)
	f.setCopying(0, total)
	in, err := f.fetchState(ctx, from, &inv, dir)
	if err != nil {
		return err
	}
	segment, err := f.entries(ctx, from, inv.Runs[0].First, inv.Applied)
	if err == nil {
		in.First, err = portable.Parse(segment)
	}
	if err != nil {
		return err
	}
	now := time.Now() // segments are dated by their entries, so that they expire as at the primary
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
			f.setCopying(got.End-in.First.Pos, total)
			if segment, err = f.entriesFromAny(ctx, &from, got.Last+1, inv.Applied); err != nil {
				return err
			}
		}
	}
	_, err = shard.Restore(ctx, shard.Options{FS: disk, Dir: partial, ID: c.Node, Mirror: true,
		SegmentBytes: c.SegmentBytes, Now: func() time.Time { return now }}, in)
	if err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	if err := errors.Join(os.Rename(partial, filepath.Join(dir, seedFinished)), disk.SyncDir(dir)); err != nil {
		return err
	}
	f.a.mu.Lock()
	defer f.a.mu.Unlock()
	f.seeded = true
	return nil
}

// entriesFromAny is like entries, but waits out failures and changes the source, so that a long copy does not start over.
func (f *follower) entriesFromAny(ctx context.Context, from **peer, first, last uint64) ([]byte, error) {
	for tries := 0; ; tries++ {
		segment, err := f.entries(ctx, *from, first, last)
		f.a.mu.Lock()
		// A promotion must not wait for this copy, nor miss the finished copies that are opened after it.
		awaited := f.a.state.Held || tries > 2 && slices.ContainsFunc(f.a.followers, func(o *follower) bool { return o.seeded })
		f.a.mu.Unlock()
		if !errors.Is(err, backup.ErrUnavailable) || awaited || !sleep(ctx, retryPause) {
			return segment, err
		}
		if other, end := f.source(); other != nil && end >= last {
			*from = other
		}
	}
}

// fetchState fetches a checkpoint, and downloads into dir the dead-letter files that an earlier attempt has not.
func (f *follower) fetchState(ctx context.Context, from *peer, inv *backup.ReplicaInventory, dir string) (in shard.RestoreInput, err error) {
	whole := func(size int64, read func(k *admin.Replica, off int64, n int) ([]byte, error)) (all []byte, _ error) {
		for off := int64(0); off < size; off += chunkBytes {
			b, err := ask(ctx, f, from, func(k *admin.Replica) ([]byte, error) { return read(k, off, int(min(chunkBytes, size-off))) })
			if err != nil {
				return nil, err
			}
			all = append(all, b...)
		}
		return all, nil
	}
	in.Checkpoint, err = whole(inv.Checkpoint.Bytes, func(k *admin.Replica, off int64, n int) ([]byte, error) {
		return k.Checkpoint(ctx, inv.Checkpoint.Applied, off, n)
	})
	for _, l := range inv.Letters {
		name := filepath.Join(dir, fmt.Sprintf("%d-%08x", l.Segment, l.Sum))
		in.Letters = append(in.Letters, name)
		if _, missing := os.Stat(name); err == nil && missing != nil {
			var b []byte
			b, err = whole(l.Bytes, func(k *admin.Replica, off int64, n int) ([]byte, error) { return k.Letters(ctx, l, off, n) })
			if err == nil {
				err = vfs.WriteFileAtomic(vfs.OS{}, name, b)
			}
		}
	}
	return in, err
}

// installSeed replaces the log in logDir with a finished seed, if there is one, and deletes an unfinished one.
func (a *Agent) installSeed(group, logDir string) error {
	dir := filepath.Join(a.o.Conf.Dir, seedDir, group)
	finished := filepath.Join(dir, seedFinished)
	if _, err := os.Stat(finished); err == nil {
		if err := os.Rename(logDir, logDir+discardedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.Rename(finished, logDir); err != nil {
			return err
		}
	}
	return os.RemoveAll(dir)
}
