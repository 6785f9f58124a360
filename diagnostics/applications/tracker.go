package applications

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// PollInterval is how often the nodes are asked whether their clients have changed.
	PollInterval = 2 * time.Second
	// refreshInterval is how often deleted groups and expired applications are dropped while no client changes.
	refreshInterval = time.Minute
	saveInterval    = 10 * time.Second
	// An application's service.name is looked up again after twice the previous wait, up to maxServiceWait.
	minServiceWait = 30 * time.Second
	maxServiceWait = time.Hour
	serviceTimeout = 2 * time.Second
)

// Clients is the result of asking all nodes for their connections.
type Clients struct {
	All      []inspect.Client
	Changed  bool // since the previous result
	Complete bool // see Directory.Complete
}

// Registry stores the declarations and records.
type Registry interface {
	Current() *registry.State
	Change(context.Context, *registry.Change) error
}

// Sources connects a Tracker to its node.
type Sources struct {
	Clients     func(context.Context) Clients
	GroupExists func(name string) bool
	Registry    Registry
	Stores      func() bool    // reports whether this node is the one that stores the records
	Trail       trail.Handlers // nil without a trail
	Log         *slog.Logger
}

// A Tracker keeps a node's Directory up to date. It infers only when clients or declarations have changed.
type Tracker struct {
	current atomic.Pointer[Directory]
	refresh atomic.Pointer[chan chan struct{}]

	// The goroutine of Run owns the rest.
	Sources
	inference Inference
	objects   *registry.State // at the last step
	stepped   time.Time
	saved     time.Time
	unsaved   bool
	failing   bool
	lookups   map[string]*lookup // by Record.Name
}

// A lookup schedules the queries for one application's service.name.
type lookup struct {
	next       time.Time
	wait       time.Duration
	turn       int   // number of lookups so far
	deployment int64 // end of the last deployment, after which the name may differ
}

// Directory returns the latest result, or nil before the first. The pointer changes only after an inference.
func (t *Tracker) Directory() *Directory { return t.current.Load() }

// Refresh returns a directory that includes the declarations stored so far, or the latest one if ctx ends first.
func (t *Tracker) Refresh(ctx context.Context) *Directory {
	if requests := t.refresh.Load(); requests != nil {
		done := make(chan struct{})
		select {
		case *requests <- done:
			select {
			case <-done:
			case <-ctx.Done():
			}
		case <-ctx.Done():
		}
	}
	return t.Directory()
}

// Run follows the clients until ctx is canceled.
func (t *Tracker) Run(ctx context.Context, s Sources) {
	t.Sources = s
	requests, tick := make(chan chan struct{}), time.NewTicker(PollInterval)
	defer tick.Stop()
	t.refresh.Store(&requests)
	defer t.refresh.Store(nil)
	for t.update(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case done := <-requests:
			t.update(ctx)
			close(done)
		case <-tick.C:
			t.update(ctx)
			if t.objects != nil && t.Stores() {
				t.lookUpService(ctx)
				t.save(ctx)
			}
		}
	}
}

func (t *Tracker) update(ctx context.Context) {
	objects := t.Registry.Current()
	if objects.Err() != nil { // without the records, applications would get new names
		return
	}
	clients, now := t.Clients(ctx), time.Now()
	same := !clients.Changed && clients.Complete == t.Directory().Complete() && objects.Same(t.objects, KindDeclared, KindInferred)
	if same && !t.inference.Pending() && now.Sub(t.stepped) < refreshInterval {
		return
	}
	t.inference.Adopt(changedRecords(objects, t.objects), func(name string) bool {
		_, ok := objects.Get(KindInferred, name)
		return ok
	})
	wasFull := t.inference.full
	t.inference.Step(Input{NowMillis: now.UnixMilli(), Clients: clients.All, Complete: clients.Complete, GroupExists: t.GroupExists})
	if t.inference.full && !wasFull {
		t.Log.Warn("too many applications; further ones are listed only while they have instances", "limit", MaxRemembered)
	}
	t.current.Store(t.inference.Directory(Declared(objects), clients.Complete))
	t.objects, t.stepped, t.unsaved = objects, now, true
}

func (t *Tracker) save(ctx context.Context) {
	if !t.unsaved || time.Since(t.saved) < saveInterval {
		return
	}
	edits, deferred := recordEdits(t.objects, t.inference.Records(), time.Now())
	var err error
	if len(edits) > 0 || deferred {
		t.saved = time.Now()
	}
	if len(edits) > 0 {
		err = t.Registry.Change(ctx, &registry.Change{By: "inference", Edits: edits})
	}
	if err != nil && !t.failing && ctx.Err() == nil {
		t.Log.Warn("cannot store the inferred applications; their names may change after a restart", "err", err)
	}
	t.unsaved, t.failing = deferred || err != nil, err != nil
}

// lookUpService looks up the service.name of the application that has been due for the longest time.
func (t *Tracker) lookUpService(ctx context.Context) {
	now, before := time.Now(), t.lookups
	t.lookups = map[string]*lookup{}
	var due *part
	for name, p := range t.inference.parts {
		if t.Trail == nil || !p.settled || len(p.instances) == 0 || len(p.Groups) == 0 {
			continue
		}
		var deployment int64
		if p.Deployment != nil {
			deployment = p.Deployment.ToMillis
		}
		l := before[name]
		if l == nil || l.deployment != deployment {
			l = &lookup{next: now, wait: minServiceWait, deployment: deployment}
		}
		t.lookups[name] = l
		if !l.next.After(now) && (due == nil || l.next.Before(t.lookups[due.Name].next)) {
			due = p
		}
	}
	if due == nil {
		return
	}
	ctx, cancel := context.WithTimeout(trail.Pin(ctx), serviceTimeout)
	defer cancel()
	if !t.Trail.HasReports(ctx) { // one query has answered for all applications
		for _, l := range t.lookups {
			if !l.next.After(now) {
				l.postpone(now)
			}
		}
		return
	}
	l := t.lookups[due.Name]
	groups := due.instances[0].Groups
	turn := l.turn * sampledGroups % max(1, len(groups)) // only some groups may have traffic
	l.postpone(now)
	services, _ := Services(ctx, t.Trail, groups[turn:], now) // a failing trail is reported elsewhere
	if name := serviceOf(due.instances, services); name != "" {
		l.next = now.Add(maxServiceWait)
		if name != due.Service {
			t.inference.SetService(due.Name, name)
			t.stepped = time.Time{}
		}
	}
}

func (l *lookup) postpone(now time.Time) {
	l.next, l.wait, l.turn = now.Add(l.wait), min(2*l.wait, maxServiceWait), l.turn+1
}
