package cached

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	MaxEventsRead         = 1000 // events in a lifecycle
	MaxOverviewRejections = 5    // rejections on the overview, in addition to other events
)

const (
	eventTTL    = 4 * time.Second  // how long a result is reused; merging a day's events is costly
	eventWait   = time.Second      // how long the overview waits for a query, counted from the query's start
	eventMaxAge = 30 * time.Second // the age up to which a cached result replaces a slow query
)

var errEventsSlow = errors.New("recent events are not known yet: the trail is slow to respond")

// maxEventCaches limits the distinct restrictions for which events are cached.
const maxEventCaches = 256

// EventCaches holds an eventCache for each restriction of the trail, so that only users who see the same names share one.
type EventCaches struct {
	ReadTrail trail.Source
	Tasks     *TaskGroup

	mu      sync.Mutex
	byNames map[[sha256.Size]byte]*eventCache // the zero key is for unrestricted users
}

// Of returns the cache for the restriction r, which may be nil. Its events are not masked.
func (c *EventCaches) Of(r *trail.Restriction) *eventCache {
	var key [sha256.Size]byte
	if r != nil {
		key = sha256.Sum256(fmt.Appendf(nil, "%q", *r))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNames[key] == nil {
		if c.byNames == nil || len(c.byNames) >= maxEventCaches {
			c.byNames = map[[sha256.Size]byte]*eventCache{}
		}
		scope := trail.Scope{Names: func() *trail.Restriction { return r }}
		c.byNames[key] = &eventCache{trail: c.ReadTrail(scope), tasks: c.Tasks}
	}
	return c.byNames[key]
}

// eventCache caches the overview's events. At most one query runs at a time, and it outlives the
// request that started it.
type eventCache struct {
	trail trail.Reader
	tasks *TaskGroup

	mu      sync.Mutex
	all     []trail.Event
	proof   trail.Proof // whether the trail is complete for the queried range; set only if no events were found
	err     error
	at      time.Time     // when all and err were set
	running chan struct{} // closed when the query ends; nil if there is none
	began   time.Time     // of the running query
}

// Recent returns the overview's events, from the cache if they were read less than eventTTL ago. Otherwise it waits up
// to eventWait for a query. If the query takes longer it returns the previous result, with errEventsSlow if that is
// older than eventMaxAge.
func (l *eventCache) Recent(ctx context.Context, now time.Time, apps *applications.Directory) ([]trail.Event, trail.Proof, error) {
	l.mu.Lock()
	if l.running == nil && (l.err != nil || now.Sub(l.at) >= eventTTL) {
		l.refresh(now, apps)
	}
	running, deadline := l.running, l.began.Add(eventWait)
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
	if time.Since(l.at) > eventMaxAge {
		return append([]trail.Event{}, l.all...), trail.Proof{}, errEventsSlow
	}
	return l.all, l.proof, l.err
}

// refresh starts the query. The caller holds l.mu.
func (l *eventCache) refresh(now time.Time, apps *applications.Directory) {
	started := l.tasks.Start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, api.RequestTimeout)
		defer cancel()
		all, err := l.overviewEvents(ctx, now, apps)
		var proof trail.Proof
		if len(all) == 0 && err == nil {
			c := l.trail.Coverage(ctx, now.Add(-overviewEventRange).UnixMicro(), now.UnixMicro())
			proof = c.Complete()
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.running)
		l.all, l.proof, l.err, l.at, l.running = all, proof, err, time.Now(), nil
	})
	if started {
		l.running, l.began = make(chan struct{}), now
	}
}

// overviewEvents queries the overview's events. Rejections have their own limit, so that they
// cannot crowd out other events.
func (l *eventCache) overviewEvents(ctx context.Context, now time.Time, apps *applications.Directory) ([]trail.Event, error) {
	from, to := now.Add(-overviewEventRange).UnixMicro(), now.UnixMicro()
	events, err := l.trail.Changes(ctx, trail.ChangesQuery{FromMicros: from, ToMicros: to})
	if err != nil {
		return []trail.Event{}, err
	}
	rejections, err := l.trail.Refusals(ctx, from, to, MaxOverviewRejections, "", "")
	all := append(asEvents(changes.FoldWith(events, apps), MaxOverviewEvents), rejections...)
	slices.SortStableFunc(all, func(a, b trail.Event) int { return cmp.Compare(b.AtMicros, a.AtMicros) })
	return all, err
}

// AsRepeated wraps each notable event as a single occurrence.
func AsRepeated(all []trail.Event) []trail.Repeated {
	events := make([]trail.Repeated, 0, len(all))
	for _, h := range all {
		if isNotable(&h) {
			events = append(events, trail.Repeated{Event: h, Times: 1, SinceMicros: h.AtMicros})
		}
	}
	return events
}

// NotableEvents merges repeated events and returns at most limit. Input and result are newest first.
func NotableEvents(all []trail.Event, limit int) []trail.Event {
	return asEvents(changes.Fold(AsRepeated(all)), limit)
}

// asEvents returns the first limit of the merged events. Without merging, a consumer that restarts every few seconds would crowd out
// everything else.
func asEvents(merged []changes.Change, limit int) []trail.Event {
	out := make([]trail.Event, 0, min(len(merged), limit))
	for i := range merged[:min(len(merged), limit)] {
		out = append(out, eventOf(&merged[i]))
	}
	return out
}

// Detail keys of a merged event.
const (
	detailEvery = "everyMicros" // typical interval between occurrences
)

// eventOf converts a change to the event type of the overview's response.
func eventOf(c *changes.Change) trail.Event {
	h := trail.Event{AtMicros: c.ToMicros, Kind: c.Kind, Topic: c.Topic, Group: c.Group, Client: c.Client,
		Node: c.Node, Text: c.Text, Count: uint32(min(c.Count, math.MaxUint32)), Detail: c.Detail}
	switch c.Kind {
	case changes.Joined, changes.Left, changes.Rollout, changes.Restarts:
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

// isNotable reports whether an event is worth listing. All are, except those in which a replica becomes a follower or
// loses its leader, which matter only for that node.
func isNotable(h *trail.Event) bool {
	state := h.Detail[trail.DetailState]
	return h.Kind != trail.KindLeaderChange || state != trail.StateFollows && state != trail.StateNoLeader
}

// Limits on the overview's lists.
const (
	MaxWorst           = 10
	MaxUnread          = 10
	MaxOverviewEvents  = 50
	overviewEventRange = 24 * time.Hour
)
