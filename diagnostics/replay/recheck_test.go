package replay

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A flow is a cluster in which a message's key arrives in the next step as soon as the message is replayed.
type flow struct {
	*cluster
	arrivals   map[int64]time.Time       // by position, of the keys that arrive by themselves
	isFiltered func(position int64) bool // if not nil, whether a key does not arrive even after a replay
}

func (f *flow) Select(_ context.Context, q *trail.Selection, _ *trail.Message) (all []trail.Message, _ error) {
	f.locked(func() {
		for i := range f.messages {
			if _, isListed := slices.BinarySearch(q.IDs, f.messages[i].ID); isListed {
				all = append(all, f.messages[i])
			}
		}
	})
	return all, nil
}

// ScanSteps gives each message its ID as a key, and adds an order from the time when the step still worked.
func (f *flow) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) (err error) {
	var row trail.Message
	add := func(id, topic string, at int64) {
		if topic == q.Steps[0].Topic && q.FromMicros <= at && at < q.ToMicros {
			row.ID, row.Keys, row.AppendedMicros = id, []string{id}, at
			err = cmp.Or(err, visit(&row))
		}
	}
	add("earlier", "orders", 1)
	add("earlier", "bookings", 1)
	f.locked(func() {
		for _, m := range f.messages {
			row.Broker, row.Position = m.Broker, m.Position
			add(m.ID, "orders", max(m.AppendedMicros, 1))
			at, arrives := f.copies[m.Position]
			if !arrives || f.isFiltered != nil && f.isFiltered(m.Position) {
				at, arrives = f.arrivals[m.Position]
			}
			if arrives && !at.After(time.Now()) {
				add(m.ID, "bookings", at.UnixMicro()-1)
			}
		}
	})
	return err
}

func (*flow) SampleIDs(context.Context, trail.IDSample, func(*trail.Message) error) error { return nil }

func (*flow) IDHasher() *trail.IDHasher { return nil }

func (*flow) CountStored(context.Context, int64, int64) (map[string]uint64, error) { return nil, nil }

func (*flow) SampleKeys(context.Context, int64, int64, map[string]uint64, func(*trail.Message) error) error {
	return nil
}

func (f *flow) start(t *testing.T, state string, rate int) {
	j := Job{Replay: Replay{ID: "r", Group: "g", State: state, StartedAt: time.Now().UnixMilli(), Request: Request{Rate: rate,
		Selection: Selection{By: SelectUnfollowed, Topic: "orders", Next: []string{"bookings"}, FromMicros: 1, ToMicros: time.Now().UnixMicro()}}}}
	if err := Create(t.Context(), f, &j); err != nil {
		t.Fatal(err)
	}
	for node := range 3 {
		r := &Runner{Sources: Sources{Trail: f, Deliver: f.deliver}, Registry: f, Log: slog.New(slog.DiscardHandler),
			Leads: func() (leads bool) { f.locked(func() { leads = f.leader == node }); return leads }}
		go r.Run(t.Context())
	}
}

func TestKeysThatArriveAreSkippedAndCountsSurviveFaults(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			f, elections := &flow{cluster: newCluster(500), arrivals: map[int64]time.Time{}}, rand.New(rand.NewPCG(seed, 1))
			for position := int64(405); position < 500; position += 10 {
				f.arrivals[position] = time.Now().Add(5 * time.Second)
			}
			f.start(t, Running, 20)
			f.locked(func() { f.faults = rand.New(rand.NewPCG(seed, 2)) })
			for range 20 {
				time.Sleep(time.Duration(elections.IntN(5000)) * time.Millisecond)
				f.locked(func() { f.leader = elections.IntN(3) })
			}
			j := f.after(t, 10*time.Minute, "done 440")
			if j.Counts != (Counts{Replayed: 440, Missing: 50, Arrived: 10}) || j.Selected != 500 || j.Incomplete {
				t.Errorf("seed %d: got %+v", seed, j.Replay)
			}
		})
	}
}

func TestAReplayWaitsForKeysThatAreUnderway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &flow{cluster: newCluster(5), arrivals: map[int64]time.Time{4: time.Now().Add(8 * time.Second)}}
		f.messages[3].AppendedMicros, f.messages[4].AppendedMicros = time.Now().UnixMicro()-2, time.Now().UnixMicro()-1
		f.start(t, Running, 100)
		f.after(t, 5*time.Second, fmt.Sprint(Running, " ", CauseUnderway, " 2"))
		if j := f.after(t, time.Minute, "done 3"); j.Counts != (Counts{Replayed: 3, Missing: 1, Arrived: 1}) {
			t.Errorf("got %+v", j.Counts)
		}
	})
}

// The flow has no history, so the step may filter.
func TestAReplayStopsUnlessAKeyOfItsTrialArrives(t *testing.T) {
	for want, isFiltered := range map[string]func(int64) bool{
		"done 90":                  func(position int64) bool { return position < 30 || position%5 != 2 },
		"stopped trial-stopped 15": func(int64) bool { return true }, // five of the twenty are no longer stored
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &flow{cluster: newCluster(100), isFiltered: isFiltered}
			f.trial = "acknowledged"
			f.start(t, Trying, 100)
			time.Sleep(time.Second)
			f.locked(func() { f.leader = 1 })
			if j := f.after(t, 10*time.Minute, want); j.Counts.Replayed != int64(len(f.copies)) || j.Selected != 100 || j.Incomplete {
				t.Errorf("got %+v", j.Replay)
			}
		})
	}
}
