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

// trailCopies serves the embedded engine's trail to the backup command.
type trailCopies struct {
	trail   atomic.Pointer[trailStore] // nil until an embedded trail has started
	none    atomic.Pointer[string]     // why there is nothing to copy
	mu      sync.Mutex
	readers map[string]*trailReader
}

// trailReader is a running query whose result is read in chunks.
type trailReader struct {
	mu    sync.Mutex // one piece at a time
	rows  io.ReadCloser
	end   context.CancelFunc
	at    int64
	quiet *time.Timer // closes the reader when it is idle
}

const (
	trailPiece   = 4 << 20
	readersMax   = 4 // concurrent readers
	readerSilent = time.Minute
)

var _ remoting.TrailCopies = (*trailCopies)(nil)

// of sets the trail to serve. engine is the value of trail.engine.
func (c *trailCopies) of(t *trailStore, engine string) {
	why := ""
	switch engine {
	case config.TrailEmbedded:
		c.trail.Store(t)
		return
	case config.TrailOff:
		why = "none is kept (trail.engine: off)"
	default:
		why = "a ClickHouse server keeps it (trail.engine), which has a BACKUP command of its own"
	}
	c.none.Store(&why)
}

// TrailState implements remoting.TrailCopies.
func (c *trailCopies) TrailState() backup.TrailState {
	if why := c.none.Load(); why != nil {
		return backup.TrailState{Unavailable: *why}
	}
	s := backup.TrailState{Now: time.Now().UnixMicro()}
	if t := c.trail.Load(); t != nil {
		t.selected().flushSoon()
		s.ShippedTo = t.status().ShippedToMicros
	}
	return s
}

// TrailSlices implements remoting.TrailCopies.
func (c *trailCopies) TrailSlices(ctx context.Context) (out []backup.TrailSlice, err error) {
	t := c.trail.Load()
	if t == nil {
		return nil, errors.New("there is no trail")
	}
	list, err := t.store.Slices(ctx)
	for _, s := range list {
		out = append(out, backup.TrailSlice(s))
	}
	return out, err
}

// TrailRows implements remoting.TrailCopies.
func (c *trailCopies) TrailRows(reader string, of backup.TrailSlice, off int64) ([]byte, error) {
	r, err := c.reader(reader, of, off)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at != off {
		return nil, fmt.Errorf("rows from %d on: %w", off, shard.ErrFileGone)
	}
	r.quiet.Reset(readerSilent)
	b := make([]byte, trailPiece)
	n, err := io.ReadFull(r.rows, b)
	r.at += int64(n)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	if err != nil || n == 0 {
		c.forget(reader)
	}
	return b[:n], err
}

// reader returns the named reader, starting its query if necessary.
func (c *trailCopies) reader(name string, of backup.TrailSlice, off int64) (*trailReader, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.readers[name]; r != nil {
		return r, nil
	}
	t := c.trail.Load()
	if off > 0 || t == nil {
		return nil, fmt.Errorf("rows from %d on: %w", off, shard.ErrFileGone)
	}
	if len(c.readers) >= readersMax {
		return nil, fmt.Errorf("%d backups read the trail already", readersMax)
	}
	ctx, end := context.WithCancel(context.Background())
	rows, err := t.store.Copy(ctx, clickhouse.Slice(of))
	if err != nil {
		end()
		return nil, err
	}
	r := &trailReader{rows: rows, end: end}
	r.quiet = time.AfterFunc(readerSilent, func() { c.forget(name) })
	if c.readers == nil {
		c.readers = map[string]*trailReader{}
	}
	c.readers[name] = r
	return r, nil
}

func (c *trailCopies) forget(name string) {
	c.mu.Lock()
	r := c.readers[name]
	delete(c.readers, name)
	c.mu.Unlock()
	if r != nil {
		r.quiet.Stop()
		r.end()
		_ = r.rows.Close()
	}
}

// takeTrailBack loads the trail files left by a restore into the engine. It runs before any query,
// which would otherwise return incomplete results. It is safe to repeat after an interruption.
func (n *node) takeTrailBack(ctx context.Context, t *trailStore, e *engine.Engine) error {
	dir := filepath.Join(n.conf.TrailDir(), backups.TrailBack)
	names, err := vfs.OS{}.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var until clickhouse.Until
	if err == nil {
		err = readJSON(filepath.Join(dir, backups.TrailUntil), &until)
	}
	if err != nil {
		return fmt.Errorf("the trail of a backup: %w", err)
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
		t.say(fmt.Sprintf("restoring the trail from a backup: %d of %d parts done", i, len(names)))
		if err == nil {
			err = takeSliceBack(ctx, store, filepath.Join(dir, name), &until)
		}
		if err == nil {
			err = os.Remove(filepath.Join(dir, name))
		}
		if err != nil {
			return fmt.Errorf("the trail of a backup: %s: %w (without the folder %s the trail begins empty)", name, err, dir)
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

func takeSliceBack(ctx context.Context, store *clickhouse.Store, name string, until *clickhouse.Until) error {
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
