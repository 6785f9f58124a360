package dev

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// forgetfulBroker has topics, but no trace of their consumers.
type forgetfulBroker []inspect.Topic

func (b forgetfulBroker) InspectTopics() []inspect.Topic          { return b }
func (forgetfulBroker) InspectGroup(string) (inspect.Group, bool) { return inspect.Group{}, false }
func (forgetfulBroker) InspectNode() inspect.Node                 { return inspect.Node{} }
func (forgetfulBroker) Read(_, topic string, _ int32, from int64, _ int) ([]message.View, error) {
	return []message.View{stored(topic, from, "")}, nil
}

func stored(topic string, offset int64, tag string, more ...string) message.View {
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	properties := message.AppendProperty(message.AppendProperty(nil, message.PropTags, tag), message.PropKeys, fmt.Sprint("key-", offset))
	for pair := range slices.Chunk(more, 2) {
		properties = message.AppendProperty(properties, pair[0], pair[1])
	}
	v := message.View(message.Append(nil, &message.Draft{Topic: []byte(topic), Properties: properties, BornHost: host, StoreHost: host}))
	message.Place(v, 0, offset, 0, 0)
	return v
}

func countsOf(s *section) map[string]int64 {
	counts := map[string]int64{}
	for _, r := range s.rows {
		counts[r.reason] += r.count
	}
	return counts
}

// Two groups pull and pop random parts of a queue, which has older messages too. The result must be that of a check of each message.
func TestUnreceivedMessagesMatchAModel(t *testing.T) {
	groups := []string{"a", "b"}
	for seed := range uint64(200) {
		r, w := rand.New(rand.NewPCG(seed, 0)), newWitness()
		first := r.Int64N(100)
		end := first + 1 + r.Int64N(400)
		for offset := first; offset < end; offset++ {
			w.Stored(stored("orders", offset, ""))
		}
		received, examined, reached := map[int64]bool{}, map[string]map[int64]bool{"a": {}, "b": {}}, map[string]int64{}
		for range r.IntN(6) {
			d := service.Delivery{Topic: "orders", Group: groups[r.IntN(2)], Subscription: "amount > 5", From: r.Int64N(end)}
			d.To = d.From + 1 + r.Int64N(end-d.From)
			pops, oneIn := r.IntN(2) == 0, 1+r.IntN(4)
			for offset := d.From; offset < d.To; offset++ {
				examined[d.Group][offset] = true
				if r.IntN(oneIn) > 0 {
					continue
				}
				received[offset] = true
				if pops {
					d.Popped = append(d.Popped, offset)
				} else {
					d.Pulled = append(d.Pulled, stored("orders", offset, "")...)
				}
			}
			reached[d.Group] = max(reached[d.Group], d.To)
			w.Delivered(&d)
		}
		want := map[string]int64{}
		for offset := first; offset < end; offset++ {
			var reasons []string
			for _, g := range groups {
				switch {
				case examined[g][offset]:
					reasons = append(reasons, "filtered out by "+g)
				case offset < reached[g]:
					reasons = append(reasons, "skipped by "+g)
				default:
					reasons = append(reasons, "still waiting for "+g)
				}
			}
			if !received[offset] {
				want[strings.Join(reasons, "; ")]++
			}
		}
		if got := countsOf(w.unreceived(forgetfulBroker{{Name: "orders", Groups: groups}})); !maps.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

func TestAClientsOwnTagsCount(t *testing.T) {
	for subscription, tag := range map[string]string{"paid": "paid", "paid || sent": "paid", "paid (card)": "paid (card)"} {
		w, paid, other := newWitness(), stored("orders", 0, tag), stored("orders", 1, "new")
		w.Stored(paid)
		w.Stored(other)
		w.Delivered(&service.Delivery{Topic: "orders", Group: "a", ClientTags: subscription, To: 2, Pulled: slices.Concat(paid, other)})
		s := w.unreceived(forgetfulBroker{{Name: "orders"}})
		if len(s.rows) != 1 || s.rows[0].count != 1 || !slices.Equal(s.rows[0].keys, []string{"key-1"}) {
			t.Errorf("%q: got %v", subscription, countsOf(s))
		}
	}
}

func TestAFullSectionCountsTheRest(t *testing.T) {
	w, b := newWitness(), forgetfulBroker{}
	for i := range maxRows + 5 {
		b = append(b, inspect.Topic{Name: fmt.Sprint("topic-", i)})
		w.Stored(stored(b[i].Name, 0, ""))
	}
	if s := w.unreceived(b); len(s.rows) != maxRows || s.rest.count != 5 {
		t.Errorf("got %d rows and %d further messages", len(s.rows), s.rest.count)
	}
}

func TestATopicThatTheBrokerDoesNotListIsChecked(t *testing.T) {
	w := newWitness()
	w.Stored(stored("orders", 0, ""))
	w.Stored(stored("timers", 0, ""))
	s := w.unreceived(forgetfulBroker{{Name: "timers", System: true}})
	if len(s.rows) != 1 || s.rows[0].subject != "orders" || s.rows[0].count != 1 {
		t.Errorf("got %v", countsOf(s))
	}
}

func TestDiscardedMessagesAreListed(t *testing.T) {
	w := newWitness()
	w.Stored(stored(txn.DiscardTopic, 0, "", message.PropRealTopic, "orders"))
	w.RetryDropped("billing", stored("orders", 1, ""))
	rows := w.discarded.rows
	if len(rows) != 2 || rows[0].subject != "orders" || rows[0].keys[0] != "key-0" || rows[1].keys[0] != "key-1" {
		t.Errorf("got %v", countsOf(&w.discarded))
	}
}

func TestAPullPastAMessageSkipsIt(t *testing.T) {
	w := newWitness()
	for offset := range int64(3) {
		w.Stored(stored("orders", offset, ""))
	}
	w.Pulling("a", "orders", 0, 2)
	w.Pulling("a", "orders", 0, 4) // beyond the end
	want := map[string]int64{"skipped by a": 2, "still waiting for a": 1}
	if got := countsOf(w.unreceived(forgetfulBroker{{Name: "orders"}})); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

// brokerWithGroup describes every group in the same way.
type brokerWithGroup struct {
	forgetfulBroker
	group inspect.Group
}

func (b brokerWithGroup) InspectGroup(string) (inspect.Group, bool) { return b.group, true }

func TestARetryIsUnfinishedUntilItIsAcknowledged(t *testing.T) {
	const retries = message.RetryPrefix + "a"
	w, b := newWitness(), brokerWithGroup{group: inspect.Group{Queues: []inspect.GroupQueue{{Topic: retries}}}}
	expect := func(step string, want map[string]int64) {
		t.Helper()
		if got := countsOf(w.unfinished(b)); !maps.Equal(got, want) {
			t.Errorf("%s: got %v", step, got)
		}
	}
	w.Stored(stored("SCHEDULE_TOPIC_XXXX", 0, "", message.PropRealTopic, retries))
	expect("delayed", map[string]int64{awaitsRetry: 1})
	w.Stored(stored(retries, 0, ""))
	expect("due", map[string]int64{awaitsRetry: 1})
	if s := w.unreceived(forgetfulBroker{{Name: "SCHEDULE_TOPIC_XXXX", System: true}}); !s.empty() {
		t.Errorf("the retry fails the run: %v", countsOf(s))
	}
	w.Delivered(&service.Delivery{Topic: retries, Group: "a", To: 1, Pulled: stored(retries, 0, "")})
	expect("delivered", map[string]int64{unacknowledged: 1})
	b.group.Queues[0].Committed = -1
	expect("own offsets", nil)
	b.group.Queues[0].Committed = 1
	expect("committed", nil)
	w.Delivered(&service.Delivery{Topic: retries, Group: "a", To: 1, Popped: []int64{0}})
	b.group.Queues[0].InFlight = 1
	expect("popped", map[string]int64{unacknowledged: 1})
}

func TestTheBannerNamesADirectoryThatIsKept(t *testing.T) {
	var out strings.Builder
	printAddresses(&out, addresses{}, "my-data")
	if !strings.Contains(out.String(), "my-data") || strings.Contains(out.String(), "deletes") {
		t.Error(out.String())
	}
}
