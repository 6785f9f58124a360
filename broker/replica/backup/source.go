package backup

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/objects"
)

// ReplicaInventory lists the data that a replica can provide for a backup.
type ReplicaInventory struct {
	Cluster string `json:"cluster"`
	Group   string `json:"group"`
	shard.Inventory
}

// Member reads from one replica of a broker group. Its methods return ErrGone for data that it no
// longer has.
type Member interface {
	// State waits until the replica has applied entry, and lists its data. A leader's response
	// covers everything acknowledged before the call.
	State(ctx context.Context, entry uint64) (ReplicaInventory, error)
	// Entries returns a portable segment that starts at first and ends at or before last.
	Entries(ctx context.Context, first, last uint64) ([]byte, error)
	Checkpoint(ctx context.Context, applied uint64, off int64, length int) ([]byte, error)
	Letters(ctx context.Context, of shard.LetterFileInfo, off int64, length int) ([]byte, error)
	String() string
}

// Errors from a Member that a backup can recover from. Any other error ends the backup.
var (
	// ErrGone means that the replica no longer has the requested data, usually because of retention.
	ErrGone = errors.New("the replica no longer has the data")
	// ErrUnavailable means that the replica is temporarily unavailable, and another one should be tried.
	ErrUnavailable = errors.New("the replica is unavailable")
)

// Source is a broker group to back up.
type Source struct {
	Name string
	// Members returns the current replicas. leader is nil if there is none.
	Members func(context.Context) (leader Member, others []Member, err error)
}

// ProgressMeter reports progress, throughput and remaining time every ten seconds.
type ProgressMeter struct {
	Logf     func(format string, args ...any)
	Verb     string // verb for the report, such as "copied"
	Total    int64  // estimated total, in bytes
	began    time.Time
	reported time.Time
	passed   int64
}

const reportEvery = 10 * time.Second

// Add records progress, in bytes.
func (m *ProgressMeter) Add(bytes int64) {
	now := time.Now()
	if m.began.IsZero() {
		m.began, m.reported = now, now
	}
	m.passed += bytes
	if m.Logf == nil || now.Sub(m.reported) < reportEvery {
		return
	}
	m.reported = now
	rate := float64(m.passed) / now.Sub(m.began).Seconds()
	left := time.Duration(float64(max(m.Total-m.passed, 0)) / rate * float64(time.Second))
	m.Logf("%d of about %d MiB %s, %.0f MiB/s, %s left", m.passed>>20, max(m.Total, m.passed)>>20, m.Verb, rate/(1<<20),
		left.Round(time.Second))
}

// pace is a rate limiter.
type pace struct {
	rate  int64 // bytes per second; 0 means unlimited
	ahead time.Time
}

// spend limits the rate at which bytes are read. It waits until the bytes of all earlier calls are within the rate;
// this call's bytes delay the next call. It returns an error if ctx is done.
func (p *pace) spend(ctx context.Context, bytes int) error {
	if p.rate <= 0 {
		return context.Cause(ctx)
	}
	now := time.Now()
	if p.ahead.Before(now) {
		p.ahead = now
	}
	wait := p.ahead.Sub(now)
	p.ahead = p.ahead.Add(time.Duration(float64(bytes) / float64(p.rate) * float64(time.Second)))
	select {
	case <-time.After(wait):
		return context.Cause(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Paced returns a store that reads at most rate bytes per second from s. A rate of 0 means no limit. It is not safe for
// concurrent use.
func Paced(s objects.Store, rate int64) objects.Store { return &pacedStore{s, pace{rate: rate}} }

type pacedStore struct {
	objects.Store
	pace pace
}

// Get implements objects.Store.
func (s *pacedStore) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	r, err := s.Store.Get(ctx, name, from, size)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{counted(r, func(bytes int) error { return s.pace.spend(ctx, bytes) }), r}, nil
}
