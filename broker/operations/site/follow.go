package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

const (
	fetchTimeout = 30 * time.Second
	retryPause   = time.Second
	maxMarks     = 64 // that a follower has yet to reach; a newer one replaces the last
	// A node leaves the fetching from the primary to another one that is at most relayLag behind it.
	relayLag = 5 * time.Second
	// maxClockSkew is how much later than the newest mark an entry's own time must be before it is trusted.
	maxClockSkew = time.Minute
)

// A follower copies one broker group's log into this node's mirror. One node of the standby fetches from the primary,
// and the others from that one, so each entry crosses the link between the sites once.
type follower struct {
	a *Agent
	Replica
	turn    int // spreads the fetching of the broker groups over the nodes
	wake    chan struct{}
	sources map[*peer]*admin.Replica

	// Guarded by Agent.mu.
	marks            []mark
	reached          mark
	diverged         error
	problem, copying string
	seeded           bool
}

// observeLocked takes a mark from the report of a leader, and wakes the follower.
func (f *follower) observeLocked(p *peer) {
	if f.a.currentLocked(p) && p.remote {
		if g := p.report.Group(f.Name); g.Leads {
			f.marks = append(f.marks[:min(len(f.marks), maxMarks-1)], mark{g.End, p.at.UnixMilli()})
			f.reachLocked()
		}
	}
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func (f *follower) reachLocked() {
	f.marks = slices.DeleteFunc(f.marks, func(m mark) bool {
		switch {
		case m.Index > f.End().Index:
			return false
		case !f.Has(m.End):
			if m.Index >= f.First() {
				f.diverged = fmt.Errorf("%w: entry %d has another term at the primary", shard.ErrOtherLog, m.Index)
			}
		case m.At > f.reached.At:
			f.reached, f.diverged = m, nil
		}
		return true
	})
}

// completeLocked returns the time before which everything that was acknowledged is in the log up to end.
func (f *follower) completeLocked(end shard.End) int64 {
	if formed := end.Micros / 1000; end.Index < f.reached.Index || f.reached.At == 0 ||
		len(f.marks) == maxMarks && formed > f.reached.At+maxClockSkew.Milliseconds() {
		return formed // later entries were formed, and so acknowledged, after that
	}
	return f.reached.At
}

// source returns a node that is ahead of this one, and its last entry. It returns nil if there is nothing to fetch.
func (f *follower) source() (from *peer, last uint64) {
	a, own := f.a, f.End()
	a.mu.Lock()
	defer a.mu.Unlock()
	ids := a.o.Conf.ids()
	rank := func(id uint64) int { return (slices.Index(ids, id) + f.turn) % len(ids) }
	var near, far *peer
	nearEnd, farEnd, relayed := own.Index, own.Index, false
	for _, p := range a.peers {
		if !a.currentLocked(p) || p.remote == p.report.Standby {
			continue
		}
		switch g := p.report.Group(f.Name); {
		case g.Name == "":
		case p.remote:
			if g.Index > farEnd && (far == nil || !far.report.Group(f.Name).Leads) || g.Leads && g.Index > own.Index {
				far, farEnd = p, g.Index // the leader is preferred, because it has the entries in memory
			}
		default:
			if g.Index > nearEnd {
				near, nearEnd = p, g.Index
			}
			relayed = relayed || rank(p.report.Node) < rank(a.self.Node) && !p.report.Held && p.report.Problem+g.Problem == "" &&
				g.Micros+relayLag.Microseconds() >= own.Micros
		}
	}
	if a.state.Held || far == nil || f.problem == "" && (relayed || near != nil) {
		return near, nearEnd
	}
	return far, farEnd
}

func (f *follower) run(ctx context.Context) {
	f.sources = map[*peer]*admin.Replica{}
	for ctx.Err() == nil {
		from, last := f.source()
		err := f.Failed()
		if from != nil && err == nil {
			err = f.fetch(ctx, from, last)
		}
		if ctx.Err() != nil || f.note(err) {
			break
		}
		if err != nil {
			sleep(ctx, retryPause)
		} else if from == nil {
			select {
			case <-f.wake:
			case <-ctx.Done():
			}
		}
	}
	for _, k := range f.sources {
		k.Close()
	}
}

// note records the result of a fetch, and reports whether the follower has finished a copy of the whole log. The node
// restarts to open such copies once none is in progress.
func (f *follower) note(err error) (seeded bool) {
	a := f.a
	a.mu.Lock()
	defer a.mu.Unlock()
	f.reachLocked()
	if err = cmp.Or(err, f.diverged); errors.Is(err, shard.ErrOtherLog) {
		err = fmt.Errorf("%w; if the primary's log is the right one, empty this node's data directory", err)
	}
	if err != nil && f.problem == "" {
		a.o.Log.Warn("cannot follow the primary; will retry", "broker", f.Name, "err", err)
	}
	if f.problem = ""; err != nil {
		f.problem = err.Error()
	}
	if !f.seeded {
		f.copying = ""
	}
	if slices.ContainsFunc(a.followers, func(o *follower) bool { return o.seeded }) &&
		!slices.ContainsFunc(a.followers, func(o *follower) bool { return o.copying != "" && !o.seeded }) {
		a.o.Restart("a log has been copied")
	}
	return f.seeded
}

// ask makes a request to another node's replica. It gives up as soon as that node fails a poll, because a lost site does
// not close its connections, and a promotion must not wait for their timeouts.
func ask[T any](ctx context.Context, f *follower, from *peer, request func(*admin.Replica) (T, error)) (T, error) {
	k := f.sources[from]
	if k == nil {
		k = &admin.Replica{Name: from.addr, Client: admin.BrokerAt(from.addr, fetchTimeout),
			Fields: []rpc.Field{{Name: "group", Value: f.Name}, admin.Number("epoch", f.a.self.Epoch)}}
		f.sources[from] = k
	}
	var result, none T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = request(k)
		done <- err
	}()
	for began := time.Now(); ; {
		var failed error
		select {
		case err := <-done:
			return result, err
		case <-ctx.Done():
			failed = ctx.Err()
		case <-f.wake:
			f.a.mu.Lock()
			if from.err != nil && time.Since(began) > pollTimeout {
				failed = fmt.Errorf("%w: %w", backup.ErrUnavailable, from.err)
			}
			f.a.mu.Unlock()
		}
		if failed != nil {
			delete(f.sources, from)
			go func() { <-done; k.Close() }()
			return none, failed
		}
	}
}

func (f *follower) entries(ctx context.Context, from *peer, first, last uint64) ([]byte, error) {
	return ask(ctx, f, from, func(k *admin.Replica) ([]byte, error) { return k.Entries(ctx, first, last) })
}

// fetch appends the next entries up to last, or copies the whole log if this node lacks their predecessors.
func (f *follower) fetch(ctx context.Context, from *peer, last uint64) error {
	next := f.End().Index + 1
	if next == 1 {
		if err := f.seed(ctx, from); !errors.Is(err, errNoCheckpoint) {
			return err
		}
	}
	segment, err := f.entries(ctx, from, next, last)
	if errors.Is(err, backup.ErrGone) {
		return f.seed(ctx, from)
	}
	if err != nil {
		return err
	}
	f.a.extending.RLock()
	defer f.a.extending.RUnlock()
	f.a.mu.Lock()
	stopped := f.a.state.Held && from.remote || f.a.supersededLocked()
	f.a.mu.Unlock()
	if stopped {
		return nil
	}
	return f.Extend(ctx, segment)
}
