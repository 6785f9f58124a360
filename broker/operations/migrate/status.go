package migrate

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Limits of the observation behind a status.
const (
	statusWait    = 3 * time.Second // for its result
	statusReuse   = 10 * time.Second
	statusTimeout = time.Minute
)

// A lookout shares observations of Apache between requests. One is reused for ten times as long as it took, so that watching
// the status puts little load on a large cluster.
type lookout struct {
	mu      sync.Mutex
	latest  *sighting
	done    chan struct{} // closed when latest is filled in
	expires time.Time     // zero until then
}

// Status returns the state of the migration, together with what Apache looks like now.
func (e *Engine) Status() (*inspect.Migration, error) {
	var seen sighting
	state := e.Registry.Current()
	if state.Migrating() {
		seen = e.lookout.get(state, e.observe)
		state = e.Registry.Current()
	}
	return statusOf(state, &seen), state.Err()
}

func (l *lookout) get(state *registry.State, observe func(*sighting)) sighting {
	l.mu.Lock()
	if l.latest == nil || !l.expires.IsZero() && (time.Now().After(l.expires) || !state.Same(l.latest.state, registry.KindMigration, kindGroup)) {
		l.latest, l.done, l.expires = &sighting{state: state}, make(chan struct{}), time.Time{}
		go func(s *sighting, done chan struct{}) {
			began := time.Now()
			observe(s)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.expires = time.Now().Add(min(10*time.Since(began), statusReuse))
			close(done)
		}(l.latest, l.done)
	}
	latest, done := l.latest, l.done
	l.mu.Unlock()
	select {
	case <-done:
		return *latest
	case <-time.After(statusWait):
		return sighting{state: state, failures: []note{warning("slow", "wait", statusWait)}}
	}
}

// observe reads Apache's topics, groups and settings.
func (e *Engine) observe(seen *sighting) {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	s := &session{Engine: e, ctx: ctx, reopening: true}
	defer s.close()
	s.src, _ = loadSource(seen.state)
	failed := func(err error) bool {
		if err != nil {
			seen.failures = append(seen.failures, noteOf(err))
		}
		return err != nil
	}
	seen.rejections = e.readRejections()
	if failed(s.connect()) {
		return
	}
	seen.topics = map[string]topicSighting{}
	ours, _ := s.own[0].config() // without a leader there is nothing to compare
	var responding []*server
	for _, b := range s.old {
		theirs, err := b.config()
		if failed(err) {
			continue
		}
		all, err := settings(b)
		if failed(err) {
			continue
		}
		for name, c := range all.Topics {
			t := seen.topics[name]
			t.kind = setting.MessageType(&c.Value)
			if c.Value.TakesSends() {
				t.writableOn = append(t.writableOn, b.name)
			}
			seen.topics[name] = t
		}
		if len(ours) > 0 {
			risks, _ := compareSettings(theirs, ours)
			seen.changes = append(seen.changes, slices.DeleteFunc(s.src.weigh(risks, nil), func(n note) bool { return !n.blocks() })...)
		}
		responding = append(responding, b)
	}
	// The groups are compared as a join would copy them, with the brokers' settings merged.
	all, err := settings(responding...)
	if failed(err) {
		return
	}
	groups, err := s.compareGroups(&all, responding)
	seen.changes = append(seen.changes, groups.differences()...)
	if err != nil {
		seen.changes = append(seen.changes, noteOf(err))
	}
}
