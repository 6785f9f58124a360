package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/tracing/clickhouse"
)

// BackupSource serves the rows of the embedded trail engine to the backup command.
type BackupSource struct {
	trail       atomic.Pointer[Set]    // nil until an embedded trail has started
	unavailable atomic.Pointer[string] // why there is nothing to copy
	// replica is the one whose progress TrailState last reported. A backup must copy that one, even if queries have moved
	// to the other since.
	replica atomic.Pointer[replica]
	mu      sync.Mutex
	readers map[string]*rowReader
}

// rowReader is a running query whose result is read in chunks.
type rowReader struct {
	mu     sync.Mutex // serializes reads
	rows   io.ReadCloser
	cancel context.CancelFunc
	offset int64
	idle   *time.Timer // closes the reader when it is idle
}

const (
	chunkBytes        = 4 << 20
	maxReaders        = 4 // concurrent readers
	readerIdleTimeout = time.Minute
)

// Serve sets the trail to serve. t is nil if the trail is disabled.
func (c *BackupSource) Serve(t *Set) {
	switch {
	case t == nil:
		c.unavailable.Store(new("the trail is disabled (trail.engine: off)"))
	case t.o.Memory != nil:
		c.unavailable.Store(new("the trail is only in memory (trail.engine: memory)"))
	case t.o.Server != nil:
		c.unavailable.Store(new("the trail is in an external ClickHouse server (trail.engine); back it up with ClickHouse's BACKUP command"))
	default:
		c.replica.Store(t.selected())
		c.trail.Store(t)
	}
}

// TrailState implements remoting.TrailCopies.
func (c *BackupSource) TrailState() backup.TrailState {
	if reason := c.unavailable.Load(); reason != nil {
		return backup.TrailState{Unavailable: *reason}
	}
	s := backup.TrailState{Now: time.Now().UnixMicro()}
	if t := c.trail.Load(); t != nil {
		r := t.selected()
		c.replica.Store(r)
		for _, each := range t.replicas { // another node may be waiting for the other one
			each.flushSoon()
		}
		s.ShippedTo = t.status(r).ShippedToMicros
	}
	return s
}

// TrailSlices implements remoting.TrailCopies.
func (c *BackupSource) TrailSlices(ctx context.Context) (out []backup.TrailSlice, err error) {
	r := c.replica.Load()
	if r == nil {
		return nil, errors.New("the trail is not available")
	}
	list, err := r.queries.Slices(ctx)
	for _, s := range list {
		out = append(out, backup.TrailSlice(s))
	}
	return out, err
}

// TrailRows implements remoting.TrailCopies.
func (c *BackupSource) TrailRows(reader string, of backup.TrailSlice, off int64) ([]byte, error) {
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
	// io.ReadFull would return io.ErrUnexpectedEOF both for a short last chunk and for a broken connection.
	b, err := io.ReadAll(io.LimitReader(r.rows, chunkBytes))
	r.offset += int64(len(b))
	if err != nil || len(b) == 0 {
		c.closeReader(reader)
	}
	return b, err
}

// reader returns the named reader, starting its query if necessary.
func (c *BackupSource) reader(name string, of backup.TrailSlice, off int64) (*rowReader, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.readers[name]; r != nil {
		return r, nil
	}
	from := c.replica.Load()
	if off > 0 || from == nil {
		return nil, fmt.Errorf("trail rows at byte offset %d: %w", off, shard.ErrFileGone)
	}
	if len(c.readers) >= maxReaders {
		return nil, fmt.Errorf("%d backups are already reading the trail, which is the limit", maxReaders)
	}
	ctx, end := context.WithCancel(context.Background())
	rows, err := from.queries.Copy(ctx, clickhouse.Slice(of))
	if err != nil {
		end()
		return nil, err
	}
	r := &rowReader{rows: rows, cancel: end}
	r.idle = time.AfterFunc(readerIdleTimeout, func() { c.closeReader(name) })
	if c.readers == nil {
		c.readers = map[string]*rowReader{}
	}
	c.readers[name] = r
	return r, nil
}

func (c *BackupSource) closeReader(name string) {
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
