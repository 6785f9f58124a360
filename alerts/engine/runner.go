package engine

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Source connects a Runner to the node that it runs on.
type Source interface {
	// Coordinator returns the name of the alert coordinator, or "" if none is known, and whether it
	// is this node.
	Coordinator() (coordinator string, isSelf bool)
	// Snapshot collects the current state of the cluster, with the data for the signals and types of rules for which
	// uses returns true.
	Snapshot(ctx context.Context, uses func(string) bool) (*Snapshot, error)
	// AddEvidence adds the evidence that needs extra queries, such as example messages and recent
	// events, to f.
	AddEvidence(ctx context.Context, a *Alert, f *Frozen)
	// Copy returns the result of Runner.Copy on the coordinator, to which it passes past. If act is not nil, the
	// coordinator applies it first.
	Copy(ctx context.Context, act *Action, past string) ([]byte, error)
	// RecordEvent is called when an alert fires or resolves.
	RecordEvent(a *Alert)
}

// Receiver is a destination for alert notifications. Send is never called concurrently.
type Receiver interface {
	Name() string // unique among the receivers
	Kind() string
	// Standing reports whether the receiver expires alerts, so that firing alerts must be resent
	// every minute.
	Standing() bool
	Send(ctx context.Context, alerts []Alert) error
}

// Options configures a Runner.
type Options struct {
	Settings   []Setting
	KeepFiring time.Duration
	Receivers  []Receiver // those of the configuration file, which get every alert
	// Policy returns the users' current rules, receivers and silences, and the same pointer until they change. If it is
	// nil, there are none. Open returns the Receiver for one of the policy's routes.
	Policy func() *policy.Policy
	Open   func(*policy.Route) (Receiver, error)
	Trail  Trail // nil if there is no trail
	Source Source
	FS     vfs.FS
	File   string // path of the alert state file
	Every  time.Duration
	Log    *slog.Logger
}

// Timeouts and limits of the Runner's loop.
const (
	snapshotTimeout  = 10 * time.Second
	evidenceTimeout  = 8 * time.Second // for all alerts that fire in one evaluation
	copyTimeout      = 5 * time.Second
	copyInterval     = 2 * time.Second // after a failover, notifications from this last interval may be repeated
	maxQueuedActions = 16
)

// Runner evaluates the rules periodically and sends notifications. On a node that is not the
// coordinator, it copies the coordinator's state instead.
type Runner struct {
	o              Options
	book           *Book
	policy         *policy.Policy
	settings       []Setting // Options.Settings with the policy applied
	trends         *Trends
	history        history
	counter        trailCounter
	wasCoordinator bool // this node was the coordinator at the last tick
	persistFailed  bool // the last write of the state file failed
	workers        []*worker
	sent           chan sendResult
	actions        chan actionRequest
	woken          chan struct{}
	view           atomic.Pointer[View]
	copied         atomic.Pointer[encodedView]
	ctx            context.Context
	sending        context.Context // outlives ctx by up to shutdownGrace
	cancel         context.CancelFunc
	wg             sync.WaitGroup
}

type actionRequest struct {
	act    *Action
	result chan error
}

// Start loads the alert state and starts a Runner. Alerting must never keep a broker from starting,
// so an unreadable state file is renamed and the Runner starts with an empty state.
func Start(o Options) *Runner {
	var names []string
	for _, r := range o.Receivers {
		names = append(names, r.Name())
	}
	r := &Runner{o: o, book: NewBook(o.Settings, o.KeepFiring, names), trends: NewTrends(),
		policy: &policy.Policy{}, settings: o.Settings,
		counter: trailCounter{trail: o.Trail, slots: make(chan struct{}, maxTrailQueries)},
		sent:    make(chan sendResult), actions: make(chan actionRequest, maxQueuedActions), woken: make(chan struct{}, 1)}
	if err := r.book.Load(o.FS, o.File, time.Now()); err != nil {
		o.Log.Error("alerts: cannot read the state file; moved it aside, so firing alerts will be sent again",
			"aside", o.File+".damaged", "err", errors.Join(err, o.FS.Rename(o.File, o.File+".damaged")))
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	var cancelSends context.CancelFunc
	r.sending, cancelSends = context.WithCancel(context.Background())
	for _, receiver := range o.Receivers {
		w := r.startWorker()
		w.receiver, w.state = receiver, ReceiverState{Name: receiver.Name(), Kind: receiver.Kind()}
		r.workers = append(r.workers, w)
	}
	r.configure(time.Now())
	r.publish(View{})
	r.wg.Go(func() {
		defer cancelSends()
		r.run()
		r.finish()
		r.book.dirty = r.book.dirty || len(r.book.active) > 0 // their latest figures are not written at each evaluation
		r.persist()
	})
	return r
}

// Close stops the Runner and its workers. Outstanding notifications are sent after the next start.
func (r *Runner) Close() error {
	r.cancel()
	r.wg.Wait()
	return nil
}

// Wake makes the coordinator evaluate the rules now, rather than at the end of the interval. It does not block.
func (r *Runner) Wake() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

func (r *Runner) run() {
	tick := time.NewTimer(0)
	defer tick.Stop()
	for {
		r.tick(time.Now())
		tick.Reset(r.o.Every)
		if !r.wasCoordinator {
			tick.Reset(min(r.o.Every, copyInterval))
		}
		for again := false; !again; {
			select {
			case <-r.ctx.Done():
				return
			case <-tick.C:
				again = true
			case <-r.woken:
				again = r.wasCoordinator
			case s := <-r.sent:
				r.handleResult(s)
			case a := <-r.actions:
				a.result <- r.do(a.act)
			}
		}
	}
}

// tick evaluates the rules once or, on a follower, copies the coordinator's state.
func (r *Runner) tick(now time.Time) {
	r.configure(now)
	coordinator, isSelf := r.o.Source.Coordinator()
	if !isSelf {
		r.follow(now, coordinator, nil)
		return
	}
	if !r.wasCoordinator {
		r.wasCoordinator, r.trends = true, NewTrends()
	}
	v := View{At: now, Speaker: coordinator}
	ctx, cancel := context.WithTimeout(r.ctx, snapshotTimeout)
	defer cancel()
	sampling := r.history.due(now)
	s, err := r.o.Source.Snapshot(ctx, func(kind string) bool { return sampling || r.policy.Uses(kind) })
	if err != nil {
		if r.ctx.Err() != nil {
			return
		}
		r.o.Log.Warn("alerts: rule evaluation failed", "err", err)
		v.Failed = err.Error()
		r.publish(v)
		r.renew(time.Now())
		return
	}
	s.Policy = r.policy
	if sampling && !s.Leaderless {
		r.trends.begin(s.At)
		r.history.record(&evaluation{Snapshot: s, trends: r.trends}, now)
	}
	fired, resolved := r.book.Step(now, slices.Concat(Evaluate(s, r.trends, r.settings),
		evaluateUserRules(s, r.policy, r.book.activeLabels()), r.counter.evaluate(r.ctx, &r.wg, s, now)))
	r.captureEvidence(fired, now)
	r.persist()
	for _, a := range append(fired, resolved...) {
		r.o.Log.Info("alert state changed", "rule", a.Rule, "state", a.State, "labels", a.Labels, "id", a.ID, "value", a.Value)
		r.o.Source.RecordEvent(a)
	}
	r.publish(v)
	r.send(now)
}

// captureEvidence completes the evidence of alerts that have just fired.
func (r *Runner) captureEvidence(fired []*Alert, now time.Time) {
	ctx, cancel := context.WithTimeout(r.ctx, evidenceTimeout)
	defer cancel()
	for _, a := range fired {
		var f Frozen
		if a.Frozen != nil {
			f = *a.Frozen
		}
		f.At = now.UnixMilli()
		r.o.Source.AddEvidence(ctx, a, &f)
		a.Frozen = &f
	}
}

// persist writes the alert state to disk if it has changed. It is called before a change is published or sent. A
// failed write does not delay notifications, and is retried on the next call.
func (r *Runner) persist() {
	err := r.book.Persist(r.o.FS, r.o.File)
	if err != nil && !r.persistFailed {
		r.o.Log.Warn("alerts: cannot write the state file, will retry; a restart may repeat notifications",
			"file", r.o.File, "err", err)
	}
	r.persistFailed = err != nil
}

// sharedState is the state that the coordinator sends to the other nodes.
type sharedState struct {
	At        time.Time          `json:"at"`
	Speaker   string             `json:"speaker"`
	Failed    string             `json:"failed"`
	Receivers []ReceiverState    `json:"receivers"`
	Book      savedState         `json:"book"`
	Outcomes  map[string]Outcome `json:"outcomes,omitempty"` // by rule
	// SamePast reports that Book omits the resolved alerts, because the node that asked has the same ones.
	SamePast bool `json:"samePast,omitempty"`
}

// follow replaces this node's alert state with the coordinator's, after forwarding act if it is not
// nil. If this node has sent notifications that the coordinator does not know of, it hands those
// alerts over first.
func (r *Runner) follow(now time.Time, coordinator string, act *Action) error {
	r.wasCoordinator = false
	if coordinator == "" {
		v := *r.view.Load()
		v.Speaker, v.Failed = "", "the cluster has no alert coordinator at the moment"
		r.view.Store(&v)
		return errors.New(v.Failed)
	}
	ctx, cancel := context.WithTimeout(r.ctx, copyTimeout)
	defer cancel()
	body, err := r.o.Source.Copy(ctx, act, fingerprintOf(r.book.resolved))
	var c sharedState
	if err == nil {
		err = json.Unmarshal(body, &c)
	}
	if c.SamePast {
		c.Book.Past = r.book.resolved
	}
	if unknown := r.book.ahead(&c.Book); err == nil && act == nil && len(unknown) > 0 {
		return r.follow(now, coordinator, &Action{Do: DoHandOver, Alerts: unknown})
	}
	before := r.book.fingerprint()
	if err == nil {
		err = r.book.restore(now, c.Book, true)
	}
	if err != nil {
		v := *r.view.Load()
		v.Speaker, v.Failed = coordinator, err.Error()
		r.view.Store(&v)
		return err
	}
	r.book.dirty = r.book.dirty || r.book.fingerprint() != before
	r.persist()
	r.book.outcomes = c.Outcomes
	v := r.book.view()
	v.At, v.Speaker, v.Failed, v.Receivers = c.At, c.Speaker, c.Failed, c.Receivers
	r.book.markUnrouted(&v)
	r.view.Store(&v)
	return nil
}

// publish makes the current state available to View and Copy. It takes At, Speaker and Failed from head.
func (r *Runner) publish(head View) {
	v := r.book.view()
	v.At, v.Speaker, v.Failed = head.At, head.Speaker, head.Failed
	for _, w := range r.workers {
		v.Receivers = append(v.Receivers, w.state)
	}
	r.book.markUnrouted(&v)
	r.view.Store(&v)
}

// View returns the latest published state.
func (r *Runner) View() *View { return r.view.Load() }

// An encodedView caches the response to the other nodes.
type encodedView struct {
	of   *View
	past string // the request
	body []byte
}

// Copy returns the encoded alert state for another node. past is that node's fingerprint of its resolved alerts, or "". They are
// most of the state and rarely change, so they are left out if it matches.
func (r *Runner) Copy(past string) ([]byte, error) {
	v := r.view.Load()
	if e := r.copied.Load(); e != nil && e.of == v && e.past == past {
		return e.body, nil
	}
	c := sharedState{At: v.At, Speaker: v.Speaker, Failed: v.Failed, Receivers: v.Receivers,
		Book: savedState{Version: savedVersion, Mutes: v.Mutes}, Outcomes: map[string]Outcome{}}
	for i := range v.Rules {
		c.Outcomes[v.Rules[i].Rule] = v.Rules[i].Outcome
	}
	for _, a := range v.Alerts {
		a.Muted = nil
		if a.State == Resolved {
			c.Book.Past = append(c.Book.Past, &a)
		} else {
			c.Book.Alerts = append(c.Book.Alerts, &a)
		}
	}
	slices.Reverse(c.Book.Past) // oldest first
	if c.SamePast = past == fingerprintOf(c.Book.Past); c.SamePast {
		c.Book.Past = nil
	}
	body, err := json.Marshal(c)
	if err == nil {
		r.copied.Store(&encodedView{v, past, body})
	}
	return body, err
}

// Do applies an action, forwarding it to the coordinator if necessary.
func (r *Runner) Do(ctx context.Context, act *Action) error {
	a := actionRequest{act, make(chan error, 1)}
	select {
	case r.actions <- a:
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return errors.New("the node is shutting down")
	}
	select {
	case err := <-a.result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return errors.New("the node is shutting down")
	}
}

func (r *Runner) do(act *Action) error {
	coordinator, isSelf := r.o.Source.Coordinator()
	if !isSelf {
		return r.follow(time.Now(), coordinator, act)
	}
	if err := r.book.Act(time.Now(), act); err != nil {
		return err
	}
	r.persist()
	r.publish(*r.view.Load())
	r.send(time.Now())
	return nil
}
