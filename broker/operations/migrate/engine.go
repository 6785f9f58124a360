package migrate

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Defaults and limits of a step.
const (
	DefaultPoll     = 30 * time.Second
	DefaultMaxPause = 2 * time.Minute
	DefaultDueAfter = 10 * time.Minute
	maxMoving       = 32 // topics that shift at the same time
	tick            = 500 * time.Millisecond
)

// Actor is the author of the changes that a migration makes by itself.
const Actor = "contrail (migration)"

// Registry stores the migration's state.
type Registry interface {
	Current() *registry.State
	Change(context.Context, *registry.Change) error
	Seal(name, secret string) []byte
	Unseal(name string, sealed []byte) (string, error)
}

// Engine plans and runs the steps of a migration.
type Engine struct {
	Registry    Registry
	Own         admin.Client
	Cluster     string        // this cluster's name
	NameServers string        // this cluster's name servers, as clients reach them
	Guard       *access.Guard // this cluster's access control; may be nil
	// Rejections returns the sends that this cluster has recently rejected, and the nodes that did not respond.
	Rejections func() (all Rejections, unknown []string)
	Leads      func() bool
	Log        *slog.Logger

	lookout lookout
}

func (e *Engine) save(ctx context.Context, by string, edits ...registry.Edit) error {
	return e.Registry.Change(ctx, &registry.Change{By: by, Edits: edits})
}

// A plan collects the effects of one step.
type plan struct {
	session
	step    *inspect.MigrationStep
	apply   bool
	state   *registry.State
	out     inspect.MigrationPlan
	prepare func() error // if not nil, it runs before the edits are saved
	edits   []registry.Edit

	untrackedGroups []string // filled by weighUntracked
}

func (p *plan) add(notes ...note) {
	p.out.Notes = appendNew(p.out.Notes, notes...)
	p.out.Blocked = p.out.Blocked || slices.ContainsFunc(notes, note.blocks)
}

// weigh adds the notes of risks, which block the step unless it or an earlier one has accepted them.
func (p *plan) weigh(risks ...risk) { p.add(p.src.weigh(risks, p.step.Accept)...) }

// warnOf adds the notes of risks that will block only a later step.
func (p *plan) warnOf(risks ...risk) {
	for _, n := range p.src.weigh(risks, p.step.Accept) {
		n.Level = inspect.NoteWarning
		p.add(n)
	}
}

var steps = map[string]func(*plan) error{"check": (*plan).check, "join": (*plan).join, "shift": (*plan).shift,
	"back": (*plan).shift, "carry": (*plan).carry, "finish": (*plan).finish, "leave": (*plan).leave}

// Step plans a step. If apply is set and nothing blocks the step, it also starts it on behalf of a user.
func (e *Engine) Step(ctx context.Context, step *inspect.MigrationStep, apply bool, by string) (*inspect.MigrationPlan, error) {
	p := &plan{session: session{Engine: e, ctx: ctx, reopening: step.Step == "back"}, step: step, apply: apply,
		state: e.Registry.Current()}
	defer p.close()
	if err := cmp.Or(p.state.Err(), validate(step, p.state.Migrating())); err != nil {
		return nil, err
	}
	var version uint64
	p.src, version = loadSource(p.state)
	err := p.chooseSource()
	if err == nil && step.Step != "leave" { // Apache may be gone by then
		err = p.connect()
	}
	if err == nil {
		err = steps[step.Step](p)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		p.add(noteOf(err))
	}
	levels := []string{inspect.NoteBlocker, inspect.NoteInfo, inspect.NoteWarning}
	slices.SortStableFunc(p.out.Notes, func(a, b inspect.MigrationNote) int {
		return slices.Index(levels, a.Level) - slices.Index(levels, b.Level)
	})
	if !apply || p.out.Blocked || step.Step == "check" {
		return &p.out, nil
	}
	if p.prepare != nil {
		if err := p.prepare(); err != nil {
			return nil, err
		}
	}
	if err := p.recordLive(); err != nil {
		return nil, err
	}
	own := edit(registry.KindMigration, registry.MigrationName, version, p.src)
	if step.Step == "leave" {
		own.Spec = nil
	}
	return &p.out, e.save(ctx, by, append(p.edits, own)...)
}

func validate(s *inspect.MigrationStep, joined bool) error {
	invalid := func(field, value, expected string) error {
		return &manage.InvalidError{Field: field, Value: value, Expected: expected}
	}
	switch {
	case steps[s.Step] == nil:
		return invalid("step", s.Step, "check, join, shift, back, carry, finish or leave")
	case (s.Step == "check" || s.Step == "join") && (!joined || s.NameServers != "") && len(admin.Addresses(s.NameServers)) == 0:
		return invalid("nameServers", s.NameServers, "Apache's name servers (--from), such as 10.0.0.1:9876;10.0.0.2:9876")
	case (s.AccessKey == "") != (s.Secret == ""):
		return invalid("accessKey", s.AccessKey, "an access key together with its secret")
	case s.Share < 0 || s.Share > 100:
		return invalid("share", strconv.Itoa(s.Share), "a percentage from 1 to 100")
	case (s.Step == "shift" || s.Step == "back") && len(s.Topics) == 0:
		return invalid("topics", "", "at least one topic")
	}
	for field, ms := range map[string]int64{"pollMillis": s.PollMillis, "maxPauseMillis": s.MaxPauseMillis, "dueAfterMillis": s.DueAfterMillis} {
		if ms != 0 && (ms < 1000 || ms > 24*time.Hour.Milliseconds()) {
			return invalid(field, strconv.FormatInt(ms, 10), "between 1 second and 24 hours")
		}
	}
	return nil
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// chooseSource applies the step's description of the Apache cluster to the stored one.
func (p *plan) chooseSource() error {
	s, src := p.step, &p.src
	if s.Step == "check" || s.Step == "join" {
		if src.Cluster != "" && s.Cluster != "" && s.Cluster != src.Cluster {
			return blocker("other-cluster", "cluster", src.Cluster)
		}
		if left, ok := resumable(p.state, s); ok {
			*src, p.resuming = left, true
		}
		src.NameServers, src.Cluster = cmp.Or(s.NameServers, src.NameServers), cmp.Or(s.Cluster, src.Cluster)
		src.Poll = cmp.Or(millis(s.PollMillis), src.Poll, DefaultPoll)
		if s.AccessKey != "" {
			src.AccessKey, src.Secret = s.AccessKey, p.Registry.Seal(registry.MigrationName, s.Secret)
		}
	} else if !p.state.Migrating() {
		return blocker("not-joined")
	}
	for _, name := range s.Stopped { // connect adds it again if it is still registered
		if i := slices.Index(src.Brokers, name); i >= 0 {
			src.Brokers = slices.Delete(src.Brokers, i, i+1)
			p.add(warning("forget-broker", "broker", name))
		}
	}
	return nil
}

// Run works on the stored steps whenever this node leads, until ctx is canceled.
func (e *Engine) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	var running sync.Map
	start := func(o registry.Object, work func()) {
		key := [2]string{o.Kind, o.Name}
		if _, busy := running.LoadOrStore(key, true); !busy {
			all.Go(func() { defer running.Delete(key); work() })
		}
	}
	for sleep(ctx, tick) {
		state := e.Registry.Current()
		if !e.Leads() || state.Err() != nil {
			continue
		}
		for _, o := range state.List(kindTopic) {
			if t, _ := load[topic](state, o.Kind, o.Name); t.Phase != "" {
				start(o, func() { e.runShift(ctx, o.Name) })
			}
		}
		for _, o := range state.List(kindCarry) {
			if c, _ := load[carry](state, o.Kind, o.Name); c.Running {
				start(o, func() { e.runCarry(ctx) })
			}
		}
	}
}

// sleep reports whether d passed before ctx was canceled.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
