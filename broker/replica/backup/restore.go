package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Target describes the replica to restore.
type Target struct {
	shard.Options
	Members       []uint64
	Topology      topology.Topology // the one with which the new cluster starts; see topology.Topology.Restored
	ExtraIdentity string            // see shard.RestoreInput.ExtraIdentity
	Progress      func(bytes int64) // optional progress callback
}

// restoring is the state of restoring one group.
type restoring struct {
	store   objects.Store
	from    *GroupPlan
	to      *Target
	limit   int64  // drop entries after this time, in Unix microseconds
	seen    uint64 // last entry passed to the shard
	sinkErr error  // error returned by the shard; not retried
}

// errEnough stops reading when the restore point is reached.
var errEnough = errors.New("reached the restore point")

const maxTries = 3 // attempts to read an object

// Restore builds a replica in to.Dir, which must be empty, and returns the end of its log. Each
// node of the new cluster runs it with the same backup.
func Restore(ctx context.Context, s objects.Store, c *RestorePlan, g *GroupPlan, to Target) (end shard.End, err error) {
	r := &restoring{store: s, from: g, to: &to, limit: c.limit}
	if to.Progress == nil {
		to.Progress = func(int64) {}
	}
	made := shard.RestoreInput{First: g.Segments[0].Segment, Entries: r.entries, Members: to.Members,
		Attributes: map[string]map[string]string{topology.Topic: nil}, ExtraIdentity: to.ExtraIdentity, Incomplete: g.Missing != "",
		ExtraRetention: time.Since(time.UnixMicro(g.LettersCopiedAt)).Milliseconds()}
	if g.Name == c.Meta && to.Topology.Version > 0 {
		encoded := to.Topology.Encode()
		made.Attributes[topology.Topic] = map[string]string{topology.Attribute: string(encoded)}
		made.ExtraIdentity += fmt.Sprintf(" and topology %08x", crc32.ChecksumIEEE(encoded))
	}
	made.Checkpoint, err = r.checkpoint(ctx)
	if err != nil {
		return end, err
	}
	err = to.FS.MkdirAll(to.Dir)
	for i := range g.Letters {
		name := filepath.Join(to.Dir, fmt.Sprintf("restored-%d", i))
		if err == nil {
			err = r.download(ctx, g.Letters[i].Object, name)
		}
		made.Letters = append(made.Letters, name)
	}
	if err != nil {
		return end, err
	}
	end, err = shard.Restore(ctx, to.Options, made)
	for _, name := range made.Letters {
		err = errors.Join(err, to.FS.Remove(name))
	}
	return end, errors.Join(err, to.FS.SyncDir(to.Dir))
}

// counted wraps in to report the size of each read to f, which may fail it.
func counted(in io.Reader, f func(bytes int) error) io.Reader {
	return readerFunc(func(b []byte) (int, error) {
		n, err := in.Read(b)
		return n, cmp.Or(f(n), err)
	})
}

type readerFunc func([]byte) (int, error)

// Read implements io.Reader.
func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// readWithRetry reads an object, making up to maxTries attempts.
func (r *restoring) readWithRetry(ctx context.Context, o Object, f func(io.Reader) error) (err error) {
	progress := func(bytes int) error {
		r.to.Progress(int64(bytes))
		return ctx.Err()
	}
	for range maxTries {
		err = read(ctx, r.store, o, func(in io.Reader) error { return f(counted(in, progress)) })
		if err == nil || ctx.Err() != nil || r.sinkErr != nil || errors.Is(err, errEnough) {
			return err
		}
	}
	return err
}

func (r *restoring) checkpoint(ctx context.Context) (b []byte, err error) {
	if r.from.Checkpoint.Name == "" {
		return shard.FirstCheckpoint()
	}
	err = r.readWithRetry(ctx, r.from.Checkpoint.Object, func(in io.Reader) (err error) {
		b, err = io.ReadAll(in)
		return err
	})
	return b, err
}

func (r *restoring) download(ctx context.Context, o Object, name string) error {
	return r.readWithRetry(ctx, o, func(in io.Reader) error {
		b, err := io.ReadAll(in) // a dead-letter file is no larger than a segment
		if err != nil {
			return err
		}
		return vfs.WriteFileAtomic(r.to.FS, name, b)
	})
}

// entries calls f for each log entry up to the restore point.
func (r *restoring) entries(ctx context.Context, f func(seglog.Record) error) error {
	for i := range r.from.Segments {
		err := r.readWithRetry(ctx, r.from.Segments[i].Object, func(in io.Reader) error {
			_, err := portable.Read(in, func(rec seglog.Record) error { return r.entry(rec, f) })
			return err
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *restoring) entry(rec seglog.Record, f func(seglog.Record) error) error {
	if rec.Index <= r.seen { // already seen in an earlier attempt or an overlapping segment
		return nil
	}
	if rec.Index > r.from.Checkpoint.Applied && micros(rec) > r.limit || rec.Index > r.from.Applied {
		return errEnough
	}
	r.seen, r.sinkErr = rec.Index, f(rec)
	return r.sinkErr
}
