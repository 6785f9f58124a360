package verdict

import (
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func sentTo(topic string, offset int64, body uint32) trail.Message {
	return trail.Message{ID: "A1", OffsetID: fmt.Sprint("O", offset), Broker: "b", Topic: topic, Tag: "paid",
		QueueID:     2,
		QueueOffset: offset, Position: offset, AppendedMicros: offset, BodySum: body}
}

func TestEachSendHasItsOwnFate(t *testing.T) {
	first := sentTo("orders", 100, 1)
	delivered := []trail.Delivery{deliveryAt("orders", 2, 100, second), deliveryAt("orders", 2, 101, 2*second)}
	ack := func(to int64) []trail.Settlement {
		return []trail.Settlement{{Broker: "b", Topic: "orders", QueueID: 2, From: 100, To: to, Group: "billing",
			Outcome: acknowledged, AtMicros: 3 * second}}
	}
	dead := deadLetter
	dead.OriginID = "O101"
	failure := []trail.Step{{Name: trail.StepProcess, Group: "billing", Status: "Error"}}
	for name, c := range map[string]struct {
		more       []trail.Message
		deliveries int
		committed  int64
		relation   string
		want       []string // in the order of the verdicts
	}{
		"a reused message object": {[]trail.Message{sentTo("orders", 101, 2)}, 1, 101, SendOtherBody,
			[]string{"billing 2 waiting", "billing 1 consumed client-failed", "shipping 1 not-subscribed"}},
		"forwarded": {[]trail.Message{sentTo("parcels", 101, 1)}, 1, 101, SendOtherTopic,
			[]string{"shipping 2 waiting", "billing 1 consumed client-failed"}},
		"a producer's retry": {[]trail.Message{sentTo("orders", 101, 1)}, 2, 102, SendDuplicate,
			[]string{"billing 1 consumed", "billing 2 consumed producer-retry", "shipping 1 not-subscribed"}},
		"no checksum": {[]trail.Message{sentTo("orders", 101, 0)}, 2, 102, SendUncompared,
			[]string{"billing 1 consumed", "billing 2 consumed", "shipping 1 not-subscribed"}},
		"only the second failed": {[]trail.Message{sentTo("orders", 101, 2), dead}, 2, 102, SendOtherBody,
			[]string{"billing 2 dead", "billing 1 consumed", "shipping 1 not-subscribed"}},
		"a dead letter without an origin": {[]trail.Message{sentTo("orders", 101, 2), deadLetter}, 2, 102, SendOtherBody,
			[]string{"billing 1 unknown", "billing 2 unknown", "shipping 1 not-subscribed"}},
	} {
		life := trail.Lifecycle{Messages: append([]trail.Message{first}, c.more...), Deliveries: delivered[:c.deliveries],
			Settlements: ack(c.committed), Steps: failure}
		shipping := inspect.Group{Name: "shipping", Online: true,
			Subscriptions: []inspect.Subscription{{Topic: "parcels"}}}
		var got []string
		for _, v := range judge(first, life, []inspect.Group{billing(c.committed, 0), shipping}, 60_000) {
			line := fmt.Sprint(v.Group, " ", v.Send, " ", v.State)
			for _, r := range v.Repeats {
				line += " " + r.Cause
			}
			if slices.ContainsFunc(v.Evidence, func(e Evidence) bool { return e.Code == "client-failed" }) {
				line += " client-failed"
			}
			got = append(got, line)
		}
		if sends := Sends(&life); !slices.Equal(got, c.want) || len(sends) != 2 || sends[1].Relation != c.relation {
			t.Errorf("%s: got %q, want %q; sends: %+v", name, got, c.want, sends)
		}
	}
}
