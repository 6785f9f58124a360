package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/fork"
)

const (
	followInterval = 250 * time.Millisecond // between a standby's polls of a node
	watchInterval  = time.Second            // between a primary's polls
	pollTimeout    = 2 * time.Second
	saveInterval   = 5 * time.Second // between saves of state.Complete
)

// Replica is a node's replica of a broker group.
type Replica struct {
	Name string
	*shard.Shard
}

// Options configures an Agent.
type Options struct {
	Conf     *Config
	Log      *slog.Logger
	Replicas func() []Replica // the meta group first; called only after Start
	// Restart makes the node stop its components and open them again. It must not block.
	Restart func(reason string)
}

// An Agent is a node's part in a pair of sites. A nil Agent stands for a cluster without site settings, and supports
// all exported methods but Configure, Start and PrimaryNameServers.
type Agent struct {
	o        Options
	self     Report // the fields that do not change after Open
	restored bool   // state.Restored
	entered  bool   // this is the first start in the epoch
	opened   time.Time
	started  atomic.Bool
	closed   atomic.Pointer[service.Error]
	peerGRPC atomic.Pointer[[]string]
	// extending is held shared while entries are appended, so that a hold takes effect between two appends.
	extending sync.RWMutex
	workers   sync.WaitGroup

	mu        sync.Mutex // guards state, and the mutable fields of peers and followers
	state     state
	peers     []*peer
	followers []*follower // empty on the primary
}

// peer is another node of either site.
type peer struct {
	addr   string
	remote bool      // it is at the other site
	report *Report   // the last one that was accepted, or nil
	at     time.Time // when that was requested
	err    error     // of the last poll
	claim  *Report   // the last one from the other site of this pair, even if it holds another log
}

var errNotPolled = errors.New("no response yet")

// Open decides the node's role. It first asks the other nodes, because the other site may have been promoted while this
// node was down, and it waits while serving would split the cluster. The data directory must be locked. Open returns nil if there are no site settings.
func Open(ctx context.Context, o Options) (*Agent, error) {
	c := o.Conf
	s, err := loadState(c)
	if err != nil || c.Name == "" {
		return nil, err
	}
	a := &Agent{o: o, state: s, opened: time.Now(), self: Report{Cluster: c.Cluster, Site: c.Name, Peer: c.Peer,
		Node: c.Node, PeerNodes: c.PeerNodes, Members: c.Members, Groups: []Group{{Name: c.MetaGroup}}, Keys: c.Keys}}
	for _, n := range c.Nodes {
		if n.GRPC != "" {
			a.self.GRPC = append(a.self.GRPC, n.GRPC)
		}
		if n.NameServer != "" {
			a.self.NameServers = append(a.self.NameServers, n.NameServer)
		}
		if a.self.Nodes = append(a.self.Nodes, n.Broker); n.ID != c.Node {
			a.peers = append(a.peers, &peer{addr: n.Broker, err: errNotPolled})
		}
	}
	for _, addr := range c.PeerNodes {
		a.peers = append(a.peers, &peer{addr: addr, remote: true, err: errNotPolled})
	}
	if s.Origin != 0 || !hasLog(c.Dir) { // otherwise the origin is in a log that is not open yet
		if err := a.awaitRole(ctx); err != nil {
			return nil, err
		}
	}
	a.self.Standby, a.self.History, a.self.Epoch = a.state.Standby, a.state.History, a.state.History.Latest().Epoch
	if a.restored = a.state.Restored; a.self.Standby {
		a.close()
	}
	o.Log.Info("site role", "site", c.Name, "standby", a.self.Standby, "epoch", a.self.Epoch)
	a.entered = a.state.Prepared != a.self.Epoch
	return a, a.state.prepare(c)
}

// awaitRole polls all other nodes, and repeats that for as long as the other site has a better claim to the cluster.
func (a *Agent) awaitRole(ctx context.Context) error {
	for logged := ""; ; {
		each(a.peers, func(p *peer) {
			k := admin.BrokerAt(p.addr, pollTimeout)
			defer k.Close()
			a.poll(ctx, p, &k)
		})
		var yields error
		for _, p := range a.peers {
			if p.claim != nil {
				yields = cmp.Or(yields, a.state.yields(p.claim))
			}
		}
		if yields == nil {
			return ctx.Err()
		}
		if yields.Error() != logged {
			logged = yields.Error()
			a.o.Log.Error("not serving clients", "err", yields)
		}
		if !sleep(ctx, watchInterval) {
			return context.Cause(ctx)
		}
	}
}

// each calls f for all items at once, and waits for the calls.
func each[T any](items []T, f func(T)) {
	var wg sync.WaitGroup
	for _, item := range items {
		wg.Go(func() { f(item) })
	}
	wg.Wait()
}

// Standby reports whether the node's replicas are mirrors.
func (a *Agent) Standby() bool { return a != nil && a.self.Standby }

// Promotion returns the promotion that started the node's epoch, or the zero value.
func (a *Agent) Promotion() *Promotion {
	if a == nil {
		return &Promotion{}
	}
	return a.self.History.Latest()
}

// JustPromoted reports whether this is the node's first start since its site was promoted.
func (a *Agent) JustPromoted() bool { return a != nil && a.entered && !a.Standby() }

// Closed returns the reason why the node must not serve clients, or nil.
func (a *Agent) Closed() *service.Error {
	if a == nil {
		return nil
	}
	return a.closed.Load()
}

// PeerGRPC returns the gRPC addresses that the other site has reported.
func (a *Agent) PeerGRPC() []string {
	if a == nil || a.peerGRPC.Load() == nil {
		return nil
	}
	return *a.peerGRPC.Load()
}

func (a *Agent) close() {
	a.closed.Store(service.Reject(service.CodeServiceNotAvailable,
		"site %s is a standby and serves no clients; use site %s (contrail site status)", a.self.Site, a.self.Peer))
}

// Configure adapts a replica's options to the node's role and epoch, and puts a finished copy of its log in place.
func (a *Agent) Configure(group string, o *service.Options) error {
	p, h := a.Promotion(), a.self.History
	start, inherited := p.Ends[group]
	o.Epoch = shard.Epoch{Term: p.Term(), Start: start,
		Fork:     func(term uint64) shard.End { return h.fork(group, term).Ends[group] },
		SetAside: func(r shard.Remainder) error { return a.setAside(group, r) }}
	for _, earlier := range h {
		if earlier.Forced {
			o.Epoch.Reborn = earlier.At * 1000
			o.Epoch.Forced = append(o.Epoch.Forced, fork.Point{Pos: earlier.Ends[group].Pos, Micros: earlier.At * 1000})
		}
	}
	if o.Mirror = a.Standby(); o.Mirror {
		o.Voters = a.o.Conf.ids()
	} else if inherited {
		o.Voters = p.Members
	}
	return cmp.Or(a.installSeed(group, o.Dir), removeDiscarded(o.Dir))
}

// Start polls and follows the other nodes until stop is called. All replicas must be open.
func (a *Agent) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	interval := watchInterval
	a.mu.Lock()
	if a.Standby() {
		interval = followInterval
		for i, r := range a.o.Replicas() {
			f := &follower{a: a, Replica: r, turn: i, wake: make(chan struct{}, 1), reached: a.state.Complete[r.Name]}
			a.followers = append(a.followers, f)
			a.workers.Go(func() { f.run(ctx) })
		}
	}
	a.started.Store(true)
	a.mu.Unlock()
	for _, p := range a.peers {
		go func() { // shutdown does not wait for an unresponsive node
			k := admin.BrokerAt(p.addr, pollTimeout)
			defer k.Close()
			for pause := time.Duration(0); sleep(ctx, pause); pause = interval {
				a.poll(ctx, p, &k)
			}
		}()
	}
	stopSaving := rpc.Repeat(saveInterval, func(time.Time) { a.saveProgress() })
	return func() {
		cancel()
		stopSaving()
		a.workers.Wait()
		a.saveProgress()
	}
}

// sleep waits for d, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// updateLocked saves a change to the state, and applies it if that succeeds.
func (a *Agent) updateLocked(change func(*state)) error {
	next := a.state
	change(&next)
	if err := next.save(a.o.Conf.Dir); err != nil {
		return fmt.Errorf("save %s: %w", stateFile, err)
	}
	a.state = next
	return nil
}

// supersededLocked reports whether the node has learned of a promotion and is about to restart.
func (a *Agent) supersededLocked() bool { return a.state.History.Latest().Epoch != a.self.Epoch }

func (a *Agent) saveProgress() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.Standby() || a.supersededLocked() {
		return
	}
	complete := map[string]mark{}
	for _, f := range a.followers {
		complete[f.Name] = f.reached
	}
	if err := a.updateLocked(func(s *state) { s.Complete = complete }); err != nil {
		a.o.Log.Warn("cannot save the standby's progress; will retry", "err", err)
	}
}

func (a *Agent) poll(ctx context.Context, p *peer, k *rpc.Client) {
	r, at := &Report{}, time.Now()
	err := call(k, wire.SiteStatus, statusRequest{Epoch: a.self.Epoch, Confirm: a.Standby()}, r)
	a.mu.Lock()
	defer a.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	if e, ok := errors.AsType[*admin.BrokerError](err); ok && e.Code == service.CodeNoPermission {
		err = fmt.Errorf("%w; both sites need the same cluster, replication.key and access.mode", err)
	}
	if err = cmp.Or(a.learnOriginLocked(0), err); err == nil {
		err = a.acceptLocked(p, r)
	}
	if _, rejected := errors.AsType[*admin.BrokerError](err); p.remote && err != nil &&
		(p.err == nil || p.err == errNotPolled || (rejected || r.Site != "") && p.err.Error() != err.Error()) {
		a.o.Log.Warn("cannot use a node of the other site (site.peerNodes)", "address", p.addr, "err", err)
	}
	if p.err = err; err == nil {
		if p.report, p.at = r, at; p.remote {
			a.peerGRPC.Store(&r.GRPC)
		}
	}
	for _, f := range a.followers {
		f.observeLocked(p)
	}
}

// learnOriginLocked saves the origin once the node's own log or, failing that, another node has it.
func (a *Agent) learnOriginLocked(reported int64) error {
	if a.state.Origin != 0 {
		return nil
	}
	if a.started.Load() {
		reported = cmp.Or(a.o.Replicas()[0].Born(), reported)
	}
	if reported == 0 {
		return nil
	}
	return a.updateLocked(func(s *state) { s.Origin = reported })
}

// acceptLocked checks that a report comes from this cluster, and adopts any newer promotion in it.
func (a *Agent) acceptLocked(p *peer, r *Report) error {
	own, site := a.self, a.self.Site
	if own.Origin = a.state.Origin; p.remote {
		site = own.Peer
	}
	if paired := (Report{Cluster: own.Cluster, Site: own.Site, Keys: own.Keys}); p.remote && paired.accepts(r, site) == nil {
		if p.claim = r; a.started.Load() && a.state.Origin != 0 && a.state.yields(r) != nil {
			a.close()
			a.o.Restart("the other site holds an older log of this cluster, and has been promoted")
		}
	}
	if err := own.accepts(r, site); err != nil {
		return err
	}
	// A primary with a log of its own must not take the other site's origin, or it would pass for that cluster.
	empty := !a.started.Load() || a.o.Replicas()[0].Log().LastIndex() == 0
	if !p.remote || a.state.Standby || r.Epoch > 0 && empty {
		if err := a.learnOriginLocked(r.Origin); err != nil {
			return err
		}
	}
	if a.state.Origin == 0 || r.Origin != a.state.Origin {
		return errors.New("one of the two nodes has no log yet")
	}
	if epoch := r.History.Latest().Epoch; epoch > a.state.History.Latest().Epoch && !(a.state.Held && epoch < a.state.Promised) {
		return a.adoptLocked(r.History)
	}
	if a.state.Standby && !r.Standby && r.Epoch == a.state.History.Latest().Epoch && len(r.Groups) > len(a.state.Groups) {
		return a.updateLocked(func(s *state) { s.Groups = Nodes{{Report: r}}.groups() })
	}
	return nil
}

// adoptLocked enters the epoch of h's last promotion.
func (a *Agent) adoptLocked(h History) error {
	p := h.Latest()
	standby := !strings.EqualFold(p.Site, a.self.Site)
	enter := func(s *state) {
		s.History, s.Standby, s.Held, s.Promised = slices.Clone(h), standby, false, max(s.Promised, p.Epoch)
		s.Complete, s.Groups, s.Restored = nil, nil, s.Restored && standby
	}
	if !a.started.Load() { // Open saves the state
		enter(&a.state)
		return nil
	}
	if standby {
		a.close()
	}
	err := a.updateLocked(enter)
	if err == nil || !a.Standby() { // an old primary stops serving even if its disk fails
		a.o.Restart(fmt.Sprintf("site %s was promoted at %s", p.Site, Time(p.At)))
	}
	return err
}

// currentLocked reports whether p responded to its last poll, and is in this node's epoch.
func (a *Agent) currentLocked(p *peer) bool { return p.err == nil && p.report.Epoch == a.self.Epoch }
