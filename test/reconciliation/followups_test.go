package reconciliation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/recent/recenttest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// at is the start of a minute, at which the flows of these tests begin.
const at = 1_700_000_040 * second

// write stores the rows that f adds.
func write(t *testing.T, s *clickhouse.Reader, token string, f func(trail.Sink)) {
	t.Helper()
	b := s.NewBlock()
	f(b)
	must(t, s.Write(t.Context(), fmt.Sprint(token, time.Now()), b))
}

// writeFlow stores 60 paid orders that accounting acknowledges, and bookings for two thirds of them in another broker group.
func writeFlow(t *testing.T, s *clickhouse.Reader) (unbooked []string) {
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
func TestFollowUps(t *testing.T) {
	s := openStore(t)
	want := writeFlow(t, s)
	booked := []trail.FlowStep{{Topic: "bookings", Tag: "booked"}}
	for _, f := range []followup.Expectation{{In: booked, KeyPrefix: "it's-"}, {In: booked, ByTrace: true}} {
		join := followup.Join{Step: trail.FlowStep{Topic: "orders", Tag: "paid"}, Expectation: f, FromMicros: at, ToMicros: at + 100}
		listed, replayed := missingIn(t, s, join, lacksOne), missingIn(t, s, join, (*followup.Case).IsWhollyMissing)
		if _, counted := missedIn(t, s, firstMinute, f); !slices.Equal(listed, want) || !slices.Equal(replayed, want) || !slices.Equal(counted, want) {
			t.Errorf("%+v: the list has %v, the replay %v and the rule %v, want %v", f, listed, replayed, counted, want)
		}
		join.SkipsArrived = true
		if got := missingIn(t, s, join, lacksOne); !slices.Equal(got, want) {
			t.Errorf("%+v: among the store's suspects, the list has %v, want %v", f, got, want)
		}
		join.Only = []followup.Value{{Key: "it's-3"}, {Key: "it's-4"}, {Key: fmt.Sprintf("%032x", 4)}, {Key: fmt.Sprintf("%032x", 5)}}
		if got := missingIn(t, s, join, lacksOne); !slices.Equal(got, []string{"O3"}) {
			t.Errorf("%+v: of O3 and O4, %q have stopped", f, got)
		}
	}
}

// missingIn returns the cases of a join that have missing values, by their IDs.
func missingIn(t *testing.T, source followup.Source, join followup.Join, wanted func(*followup.Case) bool) (ids []string) {
	t.Helper()
	err := join.Run(trail.Pin(t.Context()), source, func(c *followup.Case) error {
		if wanted(c) {
			ids = append(ids, c.ID)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(slices.Values(ids))
}

func lacksOne(c *followup.Case) bool { return len(c.Missing) == 1 }

// missedIn returns the result of an alert rule, and the sorted IDs of its examples.
func missedIn(t *testing.T, s *clickhouse.Reader, q deadline.Query, f followup.Expectation) (r deadline.Result, ids []string) {
	t.Helper()
	r, err := deadline.Matched(t.Context(), s, q, f)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range r.Examples {
		ids = append(ids, m.ID)
	}
	return r, slices.Sorted(slices.Values(ids))
}

var firstMinute = deadline.Query{FlowStep: trail.FlowStep{Topic: "orders"}, FromMicros: at + 60*second, ToMicros: at + 120*second,
	WithinMicros: 60 * second, Examples: 60}

func TestUnmatched(t *testing.T) {
	s := openStore(t)
	write(t, s, "keys", func(b trail.Sink) {
		n := 0
		add := func(id, topic string, stored int64, keys ...string) {
			n++
			b.Message(&trail.StoredMessage{Message: trail.Message{ID: id, Topic: topic, Keys: keys, QueueOffset: int64(n), AppendedMicros: at + stored*second}})
		}
		for key, seen := range map[string]int64{"prompt": 11, "just-in-time": 40, "slow": 41, "earlier": -20, "stale": -21} {
			add(key, "orders", 10, key)
			add("payment", "payments", seen, key)
		}
		add("stale-and-prompt", "orders", 10, "twice")
		add("payment", "payments", -25, "twice")
		add("payment", "payments", 12, "another", "twice")
		add("never", "orders", 10, "never")
		add("refund", "refunds", 11, "never")
		add("one-of-two", "orders", 10, "prompt", "never")
		add("never", "orders", 11, "prompt") // another message with that ID must not hide the miss
		add("keyless", "orders", 10)
		add("too-new", "orders", 60, "never")
	})
	q := firstMinute
	q.FromMicros, q.ToMicros, q.WithinMicros = at+30*second, at+90*second, 30*second
	r, got := missedIn(t, s, q, followup.Expectation{In: []trail.FlowStep{{Topic: "payments"}}})
	if total, missed := r.Sum(); r.Unknown != "" || total != 9 || missed != 4 || !slices.Equal(got, []string{"never", "one-of-two", "slow", "stale"}) {
		t.Errorf("got %d of %d missed (%q), unknown %q", missed, total, got, r.Unknown)
	}
}

func TestAReplayDoesNotRepeatWhatWasFollowedUp(t *testing.T) {
	s := openStore(t)
	unbooked := writeFlow(t, s)
	write(t, s, "scheduled", func(sink trail.Sink) {
		sink.Message(&trail.StoredMessage{Message: trail.Message{ID: "S", Topic: trail.WheelTopic, RealTopic: "bookings", Tag: "booked", Timing: "parked",
			Keys: []string{"it's-0"}, AppendedMicros: at + 2000}})
	})
	// Without a prefix, every order has a customer's key that is never passed on.
	join := followup.Join{Step: trail.FlowStep{Topic: "orders"}, FromMicros: at, ToMicros: at + 100, AcceptsUndelivered: true,
		Expectation: followup.Expectation{In: []trail.FlowStep{{Topic: "bookings", Tag: "booked"}}}}
	if got := missingIn(t, s, join, (*followup.Case).IsWhollyMissing); len(got) != len(unbooked)-1 {
		t.Errorf("got %d messages, want %d", len(got), len(unbooked)-1)
	}
	for tag, want := range map[string]error{"booked": nil, "misspelled": followup.ErrNeverFollowed} {
		join.In[0].Tag = tag
		if err := join.RequireFollowed(t.Context(), s, at+10*second); err != want {
			t.Errorf("%s: got %v, want %v", tag, err, want)
		}
	}
}

func TestTrafficKnowsWhenItStarted(t *testing.T) {
	s := openStore(t)
	writeFlow(t, s)
	for from, want := range map[int64]int64{at - 60*second: at, at + second: at + second - 1} {
		if got, err := s.Traffic(t.Context(), from, at+60*second); err != nil || got.FirstMicros != want {
			t.Errorf("from %d: the first message is at %d, want %d: %v", from, got.FirstMicros, want, err)
		}
	}
}

func TestTheSampleOfKeysIsTheSameInEveryTopic(t *testing.T) {
	s := openStore(t)
	writeFlow(t, s)
	for name, c := range map[string]struct {
		scope  trail.Scope
		topics []string
	}{"all": {trail.Everything, []string{"bookings", "orders"}}, "team": {trail.Scope{Names: func() *trail.Restriction { return &trail.Restriction{Topics: []string{"orders"}} }}, []string{"orders"}}} {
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
	for name, f := range map[string]followup.Expectation{
		"keys":         {In: booked},
		"business IDs": {In: booked, Fields: []string{"orderSn"}, NextFields: []string{"orderSn"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t)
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
			join := followup.Join{Step: trail.FlowStep{Topic: "orders"}, Expectation: f, FromMicros: at, ToMicros: at + second}
			if stopped := missingIn(t, s.Read(trail.Everything), join, lacksOne); !slices.Equal(stopped, []string{"M1"}) {
				t.Errorf("got %v, want only M1", stopped)
			}
		})
	}
}
