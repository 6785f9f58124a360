package clickhouse

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/recent/recenttest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// writeFlow stores 60 paid orders that accounting acknowledges, and bookings for two thirds of them in another broker group.
func writeFlow(t *testing.T, s *Reader) (unbooked []string) {
	order := func(i int64) trail.Message {
		return trail.Message{ID: fmt.Sprint("O", i), Topic: "orders", Tag: "paid", Broker: "broker-a", QueueOffset: i, Position: i + 1,
			Keys: []string{fmt.Sprint("it's-", i), "customer-1"}, AppendedMicros: at + i, TraceIn: fmt.Sprintf("%032x", i+1)}
	}
	write(t, s, "orders", func(sink trail.Sink) {
		for i := range int64(60) {
			sink.Message(&trail.StoredMessage{Message: order(i)})
		}
		sink.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "broker-a", Topic: "orders", To: 60, Group: "accounting",
			Outcome: "acknowledged", AtMicros: at + second}})
	})
	write(t, s, "bookings", func(sink trail.Sink) {
		for i := range int64(60) {
			m := order(i)
			m.ID, m.Topic, m.Tag, m.Broker, m.Keys, m.AppendedMicros = fmt.Sprint("B", i), "bookings", "booked", "broker-b", m.Keys[:1], at+1000+i
			if i%3 == 0 {
				m.Tag, unbooked = "refused", append(unbooked, order(i).ID)
			}
			sink.Message(&trail.StoredMessage{Message: m})
		}
	})
	slices.Sort(unbooked)
	return unbooked
}

// A list of stopped keys, its replay and an alert rule select the same messages.
func TestFollowUps(t *testing.T) { inEachStore(t, testFollowUps) }

func testFollowUps(t *testing.T, s *Reader) {
	ctx := t.Context()
	want, r := writeFlow(t, s), s.Read(trail.Everything)
	booked := []trail.FlowStep{{Topic: "bookings", Tag: "booked"}}
	idsOf := func(all []trail.Message, err error) (ids []string) {
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range all {
			ids = append(ids, m.ID)
		}
		return slices.Sorted(slices.Values(ids))
	}
	for _, f := range []trail.FollowUp{{In: booked, KeyPrefix: "it's-"}, {In: booked, ByTrace: true}} {
		var listed []trail.Message
		q := trail.UnfollowedQuery{Step: trail.FlowStep{Topic: "orders", Tag: "paid"}, FollowUp: f, FromMicros: at, ToMicros: at + 100, Parts: 3}
		for ; q.Part < q.Parts; q.Part++ {
			err := r.Unfollowed(ctx, q, func(m *trail.Message) error {
				if listed = append(listed, *m); len(m.Keys) != 1 || !strings.HasPrefix(m.Keys[0], f.KeyPrefix) {
					t.Errorf("%s has the keys %q", m.ID, m.Keys)
				}
				return nil
			})
			idsOf(nil, err)
		}
		selected := idsOf(r.Select(ctx, &trail.Selection{Group: "accounting", Topics: []string{"orders"}, Acknowledged: true, Unfollowed: &f,
			StoredToMicros: at + 100, Query: trail.Query{FromMicros: at, ToMicros: at + 10*second}}, nil))
		if got := idsOf(listed, nil); !slices.Equal(got, want) || !slices.Equal(selected, want) {
			t.Errorf("%+v: the list has %v and the replay %v, want %v", f, got, selected, want)
		}
	}
	var confirmed []string
	some := trail.UnfollowedQuery{Step: trail.FlowStep{Topic: "orders"}, FollowUp: trail.FollowUp{In: booked}, FromMicros: at, ToMicros: at + 100,
		Keys: []string{"it's-3", "it's-4"}}
	idsOf(nil, r.Unfollowed(ctx, some, func(m *trail.Message) error { confirmed = append(confirmed, m.Keys...); return nil }))
	if !slices.Equal(confirmed, some.Keys[:1]) {
		t.Errorf("of %q, %q have stopped", some.Keys, confirmed)
	}
	within := time.Minute.Microseconds()
	misses, err := r.Unmatched(ctx, trail.DeadlineQuery{Topic: "orders", FromMicros: at + within, ToMicros: at + 2*within, WithinMicros: within,
		OtherTag: "booked", KeyPrefix: "it's-", Examples: 60}, "bookings")
	if got := idsOf(misses.Examples, err); !slices.Equal(got, want) {
		t.Errorf("the rule counts %v, want %v", got, want)
	}
}

func TestAReplayDoesNotRepeatWhatWasFollowedUp(t *testing.T) {
	inEachStore(t, testAReplayDoesNotRepeatWhatWasFollowedUp)
}

func testAReplayDoesNotRepeatWhatWasFollowedUp(t *testing.T, s *Reader) {
	unbooked := writeFlow(t, s)
	write(t, s, "scheduled", func(sink trail.Sink) {
		sink.Message(&trail.StoredMessage{Message: trail.Message{ID: "S", Topic: trail.WheelTopic, RealTopic: "bookings", Tag: "booked", Timing: "parked",
			Keys: []string{"it's-0"}, AppendedMicros: at + 2000}})
	})
	sel := trail.Selection{Group: "accounting", Topics: []string{"orders"}, Acknowledged: true, StoredToMicros: at + 100,
		Query: trail.Query{FromMicros: at, ToMicros: at + 10*second}}
	// Without a prefix, every order has a customer's key that is never passed on.
	sel.Unfollowed = &trail.FollowUp{In: []trail.FlowStep{{Topic: "bookings", Tag: "booked"}}}
	if got, err := s.Select(t.Context(), &sel, nil); err != nil || len(got) != len(unbooked)-1 {
		t.Errorf("got %d messages, want %d: %v", len(got), len(unbooked)-1, err)
	}
	sel.Unfollowed.In[0].Tag = "misspelled"
	if got, err := s.Select(t.Context(), &sel, nil); !errors.Is(err, trail.ErrNeverFollowed) {
		t.Errorf("got %d messages and %v", len(got), err)
	}
}

func TestTrafficKnowsWhenItStarted(t *testing.T) { inEachStore(t, testTrafficKnowsWhenItStarted) }

func testTrafficKnowsWhenItStarted(t *testing.T, s *Reader) {
	writeFlow(t, s)
	for from, want := range map[int64]int64{at - 60*second: at, at + second: at + second - 1} {
		if got, err := s.Traffic(t.Context(), from, at+60*second); err != nil || got.FirstMicros != want {
			t.Errorf("from %d: the first message is at %d, want %d: %v", from, got.FirstMicros, want, err)
		}
	}
}

func TestTheSampleOfKeysIsTheSameInEveryTopic(t *testing.T) {
	inEachStore(t, testTheSampleOfKeysIsTheSameInEveryTopic)
}

func testTheSampleOfKeysIsTheSameInEveryTopic(t *testing.T, s *Reader) {
	writeFlow(t, s)
	for name, c := range map[string]struct {
		scope  trail.Scope
		topics []string
	}{"all": {trail.Everything, []string{"bookings", "orders"}}, "team": {restricted([]string{"orders"}), []string{"orders"}}} {
		got := map[string]bool{}
		err := s.Read(c.scope).SampleKeys(t.Context(), at, at+second, map[string]uint64{"orders": 4, "bookings": 16}, func(m *trail.Message) error {
			got[m.ID] = true
			return nil
		})
		for i := range 60 {
			for _, topic := range []string{"orders", "bookings"} {
				names, oneIn := []string{fmt.Sprint("it's-", i)}, uint64(16)
				if topic == "orders" {
					names, oneIn = append(names, "customer-1"), 4
				}
				want := slices.Contains(c.topics, topic) && (trail.KeyHash(fmt.Sprintf("%032x", i+1))%oneIn == 0 ||
					slices.ContainsFunc(names, func(key string) bool { return trail.SampleHash(key)%oneIn == 0 }))
				if id := fmt.Sprint(strings.ToUpper(topic[:1]), i); err != nil || got[id] != want {
					t.Fatalf("%s: %s is sampled: %v, want %v (%v)", name, id, got[id], want, err)
				}
			}
		}
	}
}

// An order whose booking is still buffered in a shipper must not be reported as stopped.
func TestAnUnwrittenFollowUpCounts(t *testing.T) {
	booked := []trail.FlowStep{{Topic: "bookings"}}
	for name, f := range map[string]trail.FollowUp{
		"keys":         {In: booked},
		"business IDs": {In: booked, Fields: []string{"orderSn"}, NextFields: []string{"orderSn"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := openPooled(t)
			shipper := recenttest.New(s.WriterOf("broker-a"), 1, at, at+10*second)
			for i, sent := range []struct {
				topic, order string
				at           int64
			}{{"orders", "SN1", at}, {"orders", "SN2", at + 1}, {"bookings", "SN1", at + 20*second}} {
				m := trail.Message{ID: fmt.Sprint("M", i), Topic: sent.topic, Broker: "broker-a", Position: int64(i + 1), AppendedMicros: sent.at}
				if f.ByID() {
					m.IDs = trail.IDSet{State: businessid.Complete, Fields: f.Fields, Hashes: []int64{testHasher.Hash(sent.order)},
						Fingerprint: testHasher.Fingerprint()}
				} else {
					m.Keys = []string{sent.order}
				}
				shipper.Message(&trail.StoredMessage{Message: m})
			}
			if err := shipper.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.SetHolders(shipper)
			q := trail.UnfollowedQuery{Step: trail.FlowStep{Topic: "orders"}, FollowUp: f, FromMicros: at, ToMicros: at + second}
			var stopped []string
			err := s.Read(trail.Everything).Unfollowed(trail.Pin(t.Context()), q, func(m *trail.Message) error {
				stopped = append(stopped, m.ID)
				return nil
			})
			if err != nil || !slices.Equal(stopped, []string{"M1"}) {
				t.Errorf("got %v, %v, want only M1", stopped, err)
			}
		})
	}
}
