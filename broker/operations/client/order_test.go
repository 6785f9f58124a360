package client

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/message"
)

const producerA, producerB = "7F000001AAAA00000000", "7F000001BBBB00000000" // ID prefixes of two producers

type stored struct {
	body, id               string
	born, stored, position int64
	otherGroup             bool // stored in a second broker group
}

func (m stored) view() message.View {
	host := netip.MustParseAddrPort("127.0.0.1:1")
	v := message.Append(nil, &message.Draft{Topic: []byte("orders"), Body: []byte(m.body), BornTime: m.born,
		BornHost: host, StoreHost: host, Properties: message.AppendProperty(nil, message.PropUniqKey, m.id)})
	message.Place(v, 0, 0, m.position, m.stored)
	return v
}

// bodies drains the queues in the order that nextOf chooses, and returns the concatenated bodies.
func bodies(queues []*queueCursor) (all string) {
	for q := nextOf(queues); q != nil; q = nextOf(queues) {
		all += string(q.views[0].Body())
		q.views = q.views[1:]
	}
	return all
}

// Messages from several queues are delivered in the order in which they were stored, even within one millisecond.
func TestOrderAcrossQueues(t *testing.T) {
	for name, all := range map[string][]stored{
		"store time takes precedence": {
			{"a", producerB + "000000000002", 9, 1, 900, true}, {"b", producerA + "000000000001", 1, 2, 100, false}},
		"two producers, one after the other": {
			{"a", producerB + "000000000001", 1, 1, 100, false}, {"b", producerA + "000000000001", 1, 1, 200, false}},
		"the second producer's clock is behind": {
			{"a", producerA + "000000000001", 9, 1, 100, false}, {"b", producerB + "000000000001", 1, 1, 200, false}},
		"one producer in one log entry, which groups messages by queue": {
			{"a", producerA + "000000000001", 1, 1, 200, false}, {"b", producerA + "000000000002", 1, 1, 100, false}},
		"another producer's message lies in between": {
			{"a", producerA + "000000000001", 1, 1, 300, false}, {"b", producerA + "000000000002", 1, 1, 100, false},
			{"c", producerB + "000000000001", 1, 1, 200, false}},
		"positions in different logs are not compared": {
			{"a", producerB + "000000000001", 1, 5, 900, true}, {"b", producerA + "000000000001", 2, 5, 100, false}},
		"each log keeps its own order": {
			{"a", producerA + "000000000001", 9, 5, 100, false}, {"b", producerB + "000000000001", 1, 5, 200, false},
			{"c", "7F000001CCCC00000000000000000001", 5, 5, 50, true}},
		"messages without an ID": {{"a", "", 2, 1, 100, false}, {"b", "", 1, 1, 200, false}},
	} {
		brokers := map[bool]*brokerGroup{false: {}, true: {}}
		for turn := range all { // rotate the queues, so that each comes first once
			var queues []*queueCursor
			for i := range all {
				m := all[(i+turn)%len(all)]
				queues = append(queues, &queueCursor{broker: brokers[m.otherGroup], views: []message.View{m.view()}})
			}
			if got := bodies(queues); got != "abc"[:len(all)] {
				t.Errorf("%s: got order %s", name, got)
			}
		}
	}
}

// Each producer's messages are delivered in send order, however they are spread over the queues of one log entry.
func TestEachProducerKeepsItsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		byQueue, sent := make([][]stored, 4), map[string]string{}
		for i := range rapid.IntRange(1, 26).Draw(t, "messages") {
			producer := rapid.SampledFrom([]string{producerA, producerB, "7F000001CCCC00000000"}).Draw(t, "producer")
			q := rapid.IntRange(0, len(byQueue)-1).Draw(t, "queue")
			m := stored{body: string(rune('a' + i)), id: fmt.Sprintf("%s%012X", producer, i), position: int64(100*q + i)}
			byQueue[q] = append(byQueue[q], m)
			sent[producer] += m.body
		}
		var queues []*queueCursor
		for _, all := range byQueue {
			q := &queueCursor{}
			for _, m := range all {
				q.views = append(q.views, m.view())
			}
			queues = append(queues, q)
		}
		got := bodies(queues)
		for _, own := range sent {
			received := slices.DeleteFunc([]rune(got), func(r rune) bool { return !strings.ContainsRune(own, r) })
			if string(received) != own {
				t.Fatalf("one producer sent %s, but the delivery order was %s", own, got)
			}
		}
	})
}
