package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/contrailmq/contrail/broker/storage/objects"
)

// Trail is one hour of one trail table, in ClickHouse's Native format and compressed with zstd.
type Trail struct {
	Object
	Of TrailSlice `json:"of"`
}

// TrailSlice identifies one hour of a trail table, and gives its row count.
type TrailSlice struct {
	Table string `json:"table"`
	Hour  int64  `json:"hour"` // start of the hour, in Unix seconds
	Rows  uint64 `json:"rows"`
	// Revision is set by the node. A backup reuses only those earlier copies that have the same revision.
	Revision int `json:"revision,omitempty"`
}

// TrailState reports how far a node has written the trail.
type TrailState struct {
	Unavailable string `json:"none,omitempty"` // if set, why there is no trail to copy
	Now         int64  `json:"now"`            // the node's clock, in Unix microseconds
	ShippedTo   int64  `json:"shippedTo"`      // the trail has all of the node's records up to this time, in Unix microseconds
}

// TrailSource reads the cluster's trail.
type TrailSource interface {
	// States returns the state of every node.
	States(context.Context) ([]TrailState, error)
	Slices(context.Context) ([]TrailSlice, error)
	// Rows returns a slice's data starting at off, or nothing at the end. reader identifies one
	// sequential read.
	Rows(ctx context.Context, reader string, of TrailSlice, off int64) ([]byte, error)
}

const trailTimeout = 2 * time.Minute // how long to wait for the trail to catch up with the log

// trail adds the trail to m. It uploads the hours that are new or whose row count has changed, and reuses the rest
// from the previous backup. If the trail is unavailable or does not catch up within trailTimeout, the backup continues
// without it.
func (r *run) trail(ctx context.Context, m *Manifest) error {
	if r.Trail == nil {
		return nil
	}
	why, err := r.awaitTrail(ctx)
	if err != nil {
		return err
	}
	if why != "" {
		r.Logf("the trail is not in this backup: %s", why)
		return nil
	}
	list, err := r.Trail.Slices(ctx)
	if err != nil {
		return fmt.Errorf("trail: %w (--without-trail backs up the rest)", err)
	}
	r.Logf("trail: %d table hours", len(list))
	dir := path.Join(groupDir(m.Groups[0].Name, m.Groups[0].Born), "trail")
	sizes, err := r.sizes(ctx, dir)
	if err != nil {
		return err
	}
	for _, of := range list {
		t, err := r.slice(ctx, dir, of, sizes)
		if err != nil {
			return fmt.Errorf("trail: %w (--without-trail backs up the rest)", err)
		}
		m.Trail = append(m.Trail, *t)
	}
	return nil
}

// awaitTrail waits until every node has written what it had recorded at the time of the call. If
// that is not possible, it returns the reason.
func (r *run) awaitTrail(ctx context.Context) (why string, err error) {
	var initial []TrailState
	announced := false
	for end := time.Now().Add(trailTimeout); ; {
		now, err := r.Trail.States(ctx)
		if err != nil {
			return err.Error(), nil
		}
		if len(initial) != len(now) {
			initial = now
		}
		behind := false
		for i, s := range now {
			if s.Unavailable != "" {
				return s.Unavailable, nil
			}
			behind = behind || s.ShippedTo < initial[i].Now
		}
		if !behind {
			return "", nil
		}
		if !announced {
			announced = true
			r.Logf("waiting for the trail to catch up with the log")
		}
		if time.Now().After(end) {
			return fmt.Sprintf("it did not catch up within %s", trailTimeout), nil
		}
		select {
		case <-ctx.Done():
			return "", context.Cause(ctx)
		case <-time.After(retryInterval):
		}
	}
}

func (r *run) slice(ctx context.Context, dir string, of TrailSlice, sizes map[string]int64) (*Trail, error) {
	if r.base != nil {
		i := slices.IndexFunc(r.base.Trail, func(t Trail) bool { return t.Of == of })
		if i >= 0 {
			t := &r.base.Trail[i]
			whole := r.bad[t.Name] == "" || read(ctx, r.Store, t.Object, discard) == nil
			if whole && sizes[path.Base(t.Name)] == t.Bytes {
				return t, nil
			}
		}
	}
	// Two copies of the same rows may differ in order, so each gets a unique name.
	name := path.Join(dir, fmt.Sprintf("%s-%d-%d-%s.zst", of.Table, of.Hour, of.Rows, rand.Text()[:8]))
	o, err := r.putRows(ctx, name, of)
	return &Trail{o, of}, err
}

// putRows uploads a slice. It compresses the rows into a temporary file first, because the store
// needs the size in advance.
func (r *run) putRows(ctx context.Context, name string, of TrailSlice) (o Object, err error) {
	f, err := os.CreateTemp("", "contrail-trail-*")
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	z, err := zstd.NewWriter(f, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return o, err
	}
	for reader, off := rand.Text(), int64(0); ; {
		b, err := r.Trail.Rows(ctx, reader, of, off)
		if err == nil {
			err = r.pace.spend(ctx, len(b))
		}
		if err == nil {
			_, err = z.Write(b)
		}
		if err != nil {
			return o, err
		}
		if len(b) == 0 {
			break
		}
		off += int64(len(b))
	}
	err = z.Close()
	if err != nil {
		return o, err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return o, err
	}
	in := newHashingReader(f)
	err = r.Store.Put(ctx, name, in, size)
	if err == nil {
		o = in.object(name)
		r.fresh = append(r.fresh, o)
	}
	return o, err
}

// A TrailCopier downloads trail objects, one at a time.
type TrailCopier struct{ store objects.Store }

// NewTrailCopier returns a TrailCopier that reads at most rate bytes per second from s. A rate of 0 means no limit.
func NewTrailCopier(s objects.Store, rate int64) *TrailCopier { return &TrailCopier{Paced(s, rate)} }

// Copy writes a stored trail object to w and verifies it.
func (c *TrailCopier) Copy(ctx context.Context, t *Trail, w io.Writer) error {
	return read(ctx, c.store, t.Object, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}
