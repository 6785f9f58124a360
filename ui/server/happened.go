package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	happenedRead = 1000 // events that are looked through where the trail does not fold them
	refusalsMax  = 5    // of the first page, beside everything else
)

// apart are connections, which are on the clients' page, and refusals: one client that repeats its mistake makes more
// than everything else.
var apart = []string{"connect", "disconnect", trail.KindRefusal}

const (
	happenedFor   = 4 * time.Second  // how long one result serves every open page; folding a day's events is costly
	happenedWait  = time.Second      // how long the overview waits for a query, counted from the query's start
	happenedStale = 30 * time.Second // the age up to which a cached result replaces a slow query
)

var errHappenedSlow = errors.New("recent events are not known yet: the trail is slow to respond")

// lately caches the overview's events. At most one query runs at a time, and it outlives the request that started it.
type lately struct {
	mu      sync.Mutex
	all     []trail.Happening
	proof   trail.Proof // that the trail is complete for the time of all
	err     error
	at      time.Time     // when all and err were set
	running chan struct{} // closed when the query ends; nil if there is none
	began   time.Time     // of the running query
}

// happenedLately returns the overview's events within happenedWait. If the trail takes longer it returns the previous
// result, with errHappenedSlow if that is too old to rely on.
func (s *Server) happenedLately(ctx context.Context, now time.Time) ([]trail.Happening, trail.Proof, error) {
	l := &s.lately
	l.mu.Lock()
	if l.running == nil && (l.err != nil || now.Sub(l.at) >= happenedFor) {
		s.refreshHappened(now)
	}
	running, deadline := l.running, l.began.Add(happenedWait)
	l.mu.Unlock()
	if running != nil {
		select {
		case <-running:
		case <-time.After(time.Until(deadline)):
		case <-ctx.Done():
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.at) > happenedStale {
		return append([]trail.Happening{}, l.all...), trail.Proof{}, errHappenedSlow
	}
	return l.all, l.proof, l.err
}

// refreshHappened starts the query. The caller holds s.lately.mu.
func (s *Server) refreshHappened(now time.Time) {
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	if s.ended.Err() != nil { // Close waits only for goroutines that have started
		return
	}
	l := &s.lately
	l.running, l.began = make(chan struct{}), now
	s.wait.Go(func() {
		ctx, cancel := context.WithTimeout(s.ended, requestTimeout)
		defer cancel()
		all, err := s.happened(ctx, now)
		var proof trail.Proof
		if len(all) == 0 && err == nil {
			c := s.o.Trail.Coverage(ctx, now.Add(-happenedSince).UnixMicro(), now.UnixMicro())
			proof = c.Complete()
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.running)
		l.all, l.proof, l.err, l.at, l.running = all, proof, err, time.Now(), nil
	})
}

// happened is what the first page tells. Refusals have places of their own, so that they push out nothing.
func (s *Server) happened(ctx context.Context, now time.Time) ([]trail.Happening, error) {
	from, to := now.Add(-happenedSince).UnixMicro(), now.UnixMicro()
	events, err := s.events(ctx, trail.ChangesQuery{FromMicros: from, ToMicros: to})
	if err != nil {
		return []trail.Happening{}, err
	}
	refusals, err := s.o.Trail.Refusals(ctx, from, to, refusalsMax, "", "")
	all := append(folded(events, happenedMax), refusals...)
	slices.SortStableFunc(all, func(a, b trail.Happening) int { return cmp.Compare(b.AtMicros, a.AtMicros) })
	return all, err
}

// events asks the trail for what changed.
func (s *Server) events(ctx context.Context, q trail.ChangesQuery) ([]trail.Repeated, error) {
	if reader, ok := s.o.Trail.(trail.Changes); ok {
		return reader.Changes(ctx, q)
	}
	found, err := s.o.Trail.Happenings(ctx, q.FromMicros, q.ToMicros, happenedRead, apart...)
	return single(found), err
}

// single are events of which each is there by itself.
func single(all []trail.Happening) []trail.Repeated {
	events := make([]trail.Repeated, 0, len(all))
	for _, h := range all {
		if tells(&h) {
			events = append(events, trail.Repeated{Happening: h, Times: 1, SinceMicros: h.AtMicros})
		}
	}
	return events
}

// worthTelling is what of these events, newest first, a person would tell, at most limit.
func worthTelling(all []trail.Happening, limit int) []trail.Happening {
	return folded(single(all), limit)
}

// folded are the newest changes. What repeats is one of them: a member that restarts every few seconds would push out
// everything else.
func folded(events []trail.Repeated, limit int) []trail.Happening {
	told := changes.Fold(events)
	out := make([]trail.Happening, 0, min(len(told), limit))
	for i := range told[:min(len(told), limit)] {
		out = append(out, happeningOf(&told[i]))
	}
	return out
}

// Details of a happening that stands for several.
const (
	detailEvery = "everyMicros" // the usual time between two
)

// happeningOf is a change in the form that the overview has always had.
func happeningOf(c *changes.Change) trail.Happening {
	h := trail.Happening{AtMicros: c.ToMicros, Kind: c.Kind, Topic: c.Topic, Group: c.Group, Client: c.Client,
		Node: c.Node, Text: c.Text, Count: uint32(min(c.Count, math.MaxUint32)), Detail: c.Detail}
	switch c.Kind {
	case changes.Joined, changes.Left, changes.Restarts:
		h.Kind = "rebalance"
	}
	if c.EveryMicros > 0 {
		h.Detail = maps.Clone(c.Detail)
		if h.Detail == nil {
			h.Detail = map[string]string{}
		}
		h.Detail[detailEvery] = strconv.FormatInt(c.EveryMicros, 10)
		h.Detail[trail.DetailSince] = strconv.FormatInt(c.AtMicros, 10)
		if c.Kind == changes.Restarts {
			h.Detail[trail.DetailCode] = "consumer-restarting"
			h.Text = changes.EventText(catalog.Locale{}, &h)
		}
	}
	return h
}

// tells: that a member follows, or knows nobody for a moment, is for whoever looks at one node.
func tells(h *trail.Happening) bool {
	state := h.Detail[trail.DetailState]
	return h.Kind != trail.KindLeaderChange || state != trail.StateFollows && state != trail.StateNobody
}
