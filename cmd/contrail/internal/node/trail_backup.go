package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/backups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine"
)

// trailBackupSource serves the rows of the embedded trail engine to the backup command.
type trailBackupSource struct {
	trail       atomic.Pointer[trailStore] // nil until an embedded trail has started
	unavailable atomic.Pointer[string]     // why there is nothing to copy
	mu          sync.Mutex
	readers     map[string]*trailReader
}

// trailReader is a running query whose result is read in chunks.
type trailReader struct {
	mu     sync.Mutex // serializes reads
	rows   io.ReadCloser
	cancel context.CancelFunc
	offset int64
	idle   *time.Timer // closes the reader when it is idle
}

const (
	trailChunkBytes   = 4 << 20
	maxTrailReaders   = 4 // concurrent readers
	readerIdleTimeout = time.Minute
)

var _ remoting.TrailCopies = (*trailBackupSource)(nil)

// setTrail sets the trail to serve. engine is the value of trail.engine.
func (c *trailBackupSource) setTrail(t *trailStore, engine string) {
	reason := ""
	switch engine {
	case config.TrailEmbedded:
		c.trail.Store(t)
		return
	case config.TrailOff:
		reason = "the trail is disabled (trail.engine: off)"
	default:
		reason = "the trail is in an external ClickHouse server (trail.engine); back it up with ClickHouse's BACKUP command"
	}
	c.unavailable.Store(&reason)
}

// TrailState implements remoting.TrailCopies.
func (c *trailBackupSource) TrailState() backup.TrailState {
	if reason := c.unavailable.Load(); reason != nil {
		return backup.TrailState{Unavailable: *reason}
	}
	s := backup.TrailState{Now: time.Now().UnixMicro()}
	if t := c.trail.Load(); t != nil {
		t.selected().flushSoon()
		s.ShippedTo = t.status().ShippedToMicros
	}
	return s
}

// TrailSlices implements remoting.TrailCopies.
func (c *trailBackupSource) TrailSlices(ctx context.Context) (out []backup.TrailSlice, err error) {
	t := c.trail.Load()
	if t == nil {
		return nil, errors.New("the trail is not available")
	}
	list, err := t.store.Slices(ctx)
	for _, s := range list {
		out = append(out, backup.TrailSlice(s))
	}
	return out, err
}

// TrailRows implements remoting.TrailCopies.
func (c *trailBackupSource) TrailRows(reader string, of backup.TrailSlice, off int64) ([]byte, error) {
	r, err := c.reader(reader, of, off)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.offset != off {
		return nil, fmt.Errorf("trail rows at byte offset %d: %w", off, shard.ErrFileGone)
	}
	r.idle.Reset(readerIdleTimeout)
	b := make([]byte, trailChunkBytes)
	n, err := io.ReadFull(r.rows, b)
	r.offset += int64(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	if err != nil || n == 0 {
		c.closeReader(reader)
	}
	return b[:n], err
}

// reader returns the named reader, starting its query if necessary.
func (c *trailBackupSource) reader(name string, of backup.TrailSlice, off int64) (*trailReader, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.readers[name]; r != nil {
		return r, nil
	}
	t := c.trail.Load()
	if off > 0 || t == nil {
		return nil, fmt.Errorf("trail rows at byte offset %d: %w", off, shard.ErrFileGone)
	}
	if len(c.readers) >= maxTrailReaders {
		return nil, fmt.Errorf("%d backups are already reading the trail, which is the limit", maxTrailReaders)
	}
	ctx, end := context.WithCancel(context.Background())
	rows, err := t.store.Copy(ctx, clickhouse.Slice(of))
	if err != nil {
		end()
		return nil, err
	}
	r := &trailReader{rows: rows, cancel: end}
	r.idle = time.AfterFunc(readerIdleTimeout, func() { c.closeReader(name) })
	if c.readers == nil {
		c.readers = map[string]*trailReader{}
	}
	c.readers[name] = r
	return r, nil
}

func (c *trailBackupSource) closeReader(name string) {
	c.mu.Lock()
	r := c.readers[name]
	delete(c.readers, name)
	c.mu.Unlock()
	if r != nil {
		r.idle.Stop()
		r.cancel()
		_ = r.rows.Close()
	}
}

// restoreTrail loads the trail files left by a restore into the engine. It runs before any query,
// which would otherwise return incomplete results. It is safe to repeat after an interruption.
func (n *node) restoreTrail(ctx context.Context, t *trailStore, e *engine.Engine) error {
	dir := filepath.Join(n.conf.TrailDir(), backups.RestoredTrailDir)
	names, err := vfs.OS{}.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var until clickhouse.Until
	if err == nil {
		err = readJSON(filepath.Join(dir, backups.TrailUntilFile), &until)
	}
	if err != nil {
		return fmt.Errorf("restore the trail from the backup: %w", err)
	}
	store, err := clickhouse.Open(ctx, clickhouse.Options{KeepFor: time.Duration(n.conf.Trail.KeepFor), Log: n.log,
		Alone: n.members == nil, Dial: func(ctx context.Context) (net.Conn, error) { return e.Dial(ctx) }})
	if err != nil {
		return err
	}
	defer store.Close()
	err = e.Ready(ctx)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".zst") })
	n.log.Info("restoring the trail from a backup", "files", len(names))
	for i, name := range names {
		t.setNoEngineReason(fmt.Sprintf("restoring the trail from a backup: %d of %d parts done", i, len(names)))
		if err == nil {
			err = restoreSlice(ctx, store, filepath.Join(dir, name), &until)
		}
		if err == nil {
			err = os.Remove(filepath.Join(dir, name))
		}
		if err != nil {
			return fmt.Errorf("restore the trail from the backup: %s: %w (to start with an empty trail, delete %s)", name, err, dir)
		}
	}
	return errors.Join(err, os.RemoveAll(dir))
}

func readJSON(name string, into any) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

func restoreSlice(ctx context.Context, store *clickhouse.Store, name string, until *clickhouse.Until) error {
	var of clickhouse.Slice
	_, err := fmt.Sscanf(strings.ReplaceAll(filepath.Base(name), "-", " "), "%s %d %d", &of.Table, &of.Hour, &of.Rows)
	if err != nil {
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer z.Close()
	return store.Restore(ctx, of, until, z)
}
