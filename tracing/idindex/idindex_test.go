package idindex

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

var discard = slog.New(slog.DiscardHandler)

// fakeRegistry rejects changes until writableAt, and takes a moment for each.
type fakeRegistry struct {
	writableAt time.Time
	mu         sync.Mutex
	state      *registry.State
}

func (r *fakeRegistry) Current() *registry.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *fakeRegistry) Change(_ context.Context, c *registry.Change) error {
	time.Sleep(time.Millisecond)
	if time.Now().Before(r.writableAt) {
		return errors.New("no leader")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := r.state.Apply(c, time.Now())
	if err == nil {
		r.state = next
	}
	return err
}

func TestNodesAgreeOnOneKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeRegistry{state: &registry.State{}, writableAt: time.Now().Add(time.Second)}
		keys := []*Key{NewKey(r, discard), NewKey(r, discard), NewKey(r, discard)}
		for _, k := range keys {
			go k.Run(t.Context())
		}
		for i, k := range keys {
			if h := New(k, nil).Hasher(); h == nil || h.Hash("order-1") != keys[0].Hasher().Hash("order-1") {
				t.Errorf("node %d has no key, or its own", i)
			}
			<-k.done
		}
	})
}

func TestTrailWaitsForTheKeyOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		k := NewKey(&fakeRegistry{state: &registry.State{}, writableAt: start.Add(time.Minute)}, discard)
		go k.Run(t.Context())
		if k.Hasher() != nil || time.Since(start) != 0 {
			t.Error("a query has waited for the key")
		}
		x := New(k, nil)
		first, second := x.Hasher(), x.Hasher()
		if first != nil || second != nil || time.Since(start) != maxKeyWait {
			t.Errorf("the trail has waited for %v", time.Since(start))
		}
		<-k.done
		if x.Hasher() == nil {
			t.Error("the key was not created once the registry became writable")
		}
	})
}

func TestRulesSurviveARepair(t *testing.T) {
	var stored []byte
	x := New(NewKey(nil, discard), func(name string) []byte { return map[string][]byte{businessid.HistoryPrefix + "T": stored}[name] })
	earlier := businessid.History{}.With(businessid.Change{Position: 10, Rule: "sn"})
	later := earlier.With(businessid.Change{Position: 20, Rule: "off"})
	for i, step := range []struct {
		stored []byte
		want   string
	}{{nil, "auto"}, {earlier.Encode(), "sn"}, {later.Encode(), "off"}, {nil, "off"}, {earlier.Encode(), "off"}} {
		stored = step.stored
		if got := x.RuleAt("T", 30).String(); got != step.want || x.RuleAt("T", 9) != businessid.Auto || x.RuleAt("U", 30) != businessid.Auto {
			t.Errorf("step %d: got the rule %s, want %s", i, got, step.want)
		}
	}
}
