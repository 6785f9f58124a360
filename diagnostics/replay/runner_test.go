package replay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// cluster is a trail, registry and broker in memory. Every tenth message is no longer stored.
type cluster struct {
	trail.Reader
	mu       sync.Mutex
	messages []trail.Message
	state    *registry.State
	copies   map[int64]time.Time // by position
	trial    string              // the outcome that the group reports for a copy
	behind   bool
	leader   int
	faults   *rand.Rand // if not nil, requests and their responses get lost
}

func newCluster(n int) *cluster {
	c := &cluster{state: &registry.State{}, copies: map[int64]time.Time{}}
	for i := range int64(n) {
		c.messages = append(c.messages, trail.Message{ID: fmt.Sprint("m", i), Topic: "orders", Position: i, AppendedMicros: 1 + i/3,
			Broker: []string{"a", "b"}[i%2]})
	}
	return c
}

func (c *cluster) locked(f func()) { c.mu.Lock(); defer c.mu.Unlock(); f() }

func (c *cluster) lost() error {
	if c.faults != nil && c.faults.IntN(8) == 0 {
		return errors.New("connection reset")
	}
	return nil
}

func (c *cluster) Current() (s *registry.State) { c.locked(func() { s = c.state }); return s }

func (c *cluster) Change(ctx context.Context, change *registry.Change) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, err := c.state.Apply(change, time.Now())
	if err = errors.Join(err, ctx.Err(), c.lost()); err != nil {
		return err
	}
	c.state = next
	return c.lost()
}

func (c *cluster) Coverage(_ context.Context, from, to int64) trail.Coverage {
	coverage := trail.Coverage{FromMicros: from, ToMicros: to}
	c.locked(func() {
		if c.behind {
			coverage.Add(trail.Gap{Code: trail.GapBehind, FromMicros: to - 1})
		}
	})
	return coverage
}

func (c *cluster) Select(context.Context, *trail.Selection, *trail.Message) ([]trail.Message, error) {
	return append([]trail.Message{}, c.messages...), nil
}

func (c *cluster) Lifecycle(context.Context, string) (l trail.Lifecycle, _ error) {
	c.locked(func() {
		l.Messages = []trail.Message{{Topic: "%RETRY%g", ResentFrom: "x", ResentChange: "replay:r"}}
		l.Deliveries = []trail.Delivery{{Topic: "%RETRY%g", Group: "g", To: 1}}
		l.Settlements = []trail.Settlement{{Topic: "%RETRY%g", Group: "g", To: 1, Outcome: c.trial}}
	})
	return l, nil
}

func (c *cluster) deliver(_ string, b *inspect.ReplayBatch) (outcomes []string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.lost(); err != nil {
		return nil, err
	}
	for _, m := range b.Copies {
		outcome := inspect.ReplayDone
		switch _, copied := c.copies[m.Position]; {
		case m.Position%10 == 0:
			outcome = inspect.ReplayMissing
		case copied:
		case b.DryRun:
			outcome = inspect.ReplayReady
		default:
			c.copies[m.Position] = time.Now()
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes, c.lost()
}

// start creates the job r and runs three nodes until the test ends.
func (c *cluster) start(t *testing.T, state string, rate int) {
	j := Job{Replay: Replay{ID: "r", Group: "g", State: state, Request: Request{Rate: rate,
		Selection: Selection{By: SelectStored, FromMicros: 1, ToMicros: 1000}}}}
	if err := Create(t.Context(), c, &j); err != nil {
		t.Fatal(err)
	}
	for node := range 3 {
		r := &Runner{Sources: Sources{Trail: c, Deliver: c.deliver}, Registry: c, Log: slog.New(slog.DiscardHandler),
			Leads: func() (leads bool) { c.locked(func() { leads = c.leader == node }); return leads }}
		go r.Run(t.Context())
	}
}

// after lets time pass, and checks the job's state and cause and the number of copies.
func (c *cluster) after(t *testing.T, d time.Duration, want string) Job {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	j, _ := Get(c.Current(), "r")
	var copies int
	c.locked(func() { copies = len(c.copies) })
	if got := strings.Join(strings.Fields(fmt.Sprint(j.State, " ", j.Cause, " ", copies)), " "); got != want {
		t.Fatalf("got %q, want %q: %+v", got, want, j)
	}
	return j
}

func TestTrialAndRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1000)
		c.behind = true
		c.start(t, Trying, 50)
		c.after(t, time.Minute, "trying retrying 0")
		c.locked(func() { c.behind = false })
		if j := c.after(t, 3*time.Minute, "trying 1"); j.TrialID != "m1" { // m0 is missing
			t.Errorf("tried %s, want m1", j.TrialID)
		}
		c.locked(func() { c.trial = "acknowledged" })
		j := c.after(t, time.Minute, "done 900")
		if want := (Counts{Replayed: 900, Missing: 100}); j.Counts != want || j.Selected != 1000 {
			t.Errorf("got %+v of %d, want %+v", j.Counts, j.Selected, want)
		}
		if took := c.copies[999].Sub(c.copies[2]); took < 17800*time.Millisecond || took > 18*time.Second {
			t.Errorf("899 messages at 50 per second took %v", took)
		}
	})
}

func TestFailedTrialStopAndResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(100)
		c.trial = "sent-back"
		c.start(t, Trying, 1)
		c.after(t, 3*time.Minute, "stopped trial-failed 1")
		if _, err := Resume(t.Context(), c, "r", 0); err != nil {
			t.Fatal(err)
		}
		c.after(t, 4700*time.Millisecond, "running 6")
		if _, err := Stop(t.Context(), c, "r", "li"); err != nil {
			t.Fatal(err)
		}
		if j := c.after(t, 3*time.Minute, "stopped user 6"); j.Counts.Replayed != 6 || j.Detail != "li" {
			t.Errorf("after the stop: %+v", j)
		}
		if _, err := Resume(t.Context(), c, "r", MaxRate+1); err == nil {
			t.Error("an invalid rate was accepted")
		}
		if _, err := Resume(t.Context(), c, "r", 1000); err != nil {
			t.Fatal(err)
		}
		c.after(t, 2*time.Second, "done 90")
	})
}

func TestCountsSurviveFaults(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			c, elections := newCluster(500), rand.New(rand.NewPCG(seed, 1))
			c.trial = "acknowledged"
			c.start(t, Trying, 20)
			c.locked(func() { c.faults = rand.New(rand.NewPCG(seed, 2)) })
			for range 20 {
				time.Sleep(time.Duration(elections.IntN(5000)) * time.Millisecond)
				c.locked(func() { c.leader = elections.IntN(3) })
			}
			if j := c.after(t, 10*time.Minute, "done 450"); j.Counts != (Counts{Replayed: 450, Missing: 50}) {
				t.Errorf("seed %d: got %+v", seed, j.Counts)
			}
		})
	}
}

func TestInvalidRequests(t *testing.T) {
	now := time.UnixMicro(1000)
	for want, r := range map[string]Request{
		"needs a start":           {},
		"not before its end":      {Selection: Selection{FromMicros: 2000, ToMicros: 3000}},
		`invalid selection "all"`: {Selection: Selection{By: " All"}},
		"only when selecting":     {Selection: Selection{By: "stored", FromMicros: 1, Consumers: []string{"a"}}},
		"got 0 message IDs":       {Selection: Selection{By: "ids", IDs: []string{" "}}},
		`invalid effect "lost"`:   {Selection: Selection{FromMicros: 1, Effect: "lost"}},
		`state "half"`:            {Selection: Selection{By: "stored", FromMicros: 1, State: "half"}},
		"invalid rate -1":         {Selection: Selection{FromMicros: 1}, Rate: -1},
	} {
		if err := normalize(&r, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	all := []trail.Acknowledger{{Client: "10.0.0.1@7"}, {Client: "10.0.0.11@8"}, {Client: ""}}
	if got, err := matchConsumers([]string{"10.0.0.1@*"}, all); err != nil || fmt.Sprint(got) != "[10.0.0.1@7]" {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := matchConsumers([]string{"*", "10.0.0.2@*"}, all); err == nil || !strings.Contains(err.Error(), "10.0.0.11@8") {
		t.Errorf("a pattern without a match: %v", err)
	}
}
