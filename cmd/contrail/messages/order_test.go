package messages

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/message"
)

const anna, bert = "7F000001AAAA00000000", "7F000001BBBB00000000" // the beginnings of two producers' IDs

type stored struct {
	body, id               string
	born, stored, position int64
	elsewhere              bool // in another broker group
}

func (m stored) view() message.View {
	host := netip.MustParseAddrPort("127.0.0.1:1")
	v := message.Append(nil, &message.Draft{Topic: []byte("orders"), Body: []byte(m.body), BornTime: m.born,
		BornHost: host, StoreHost: host, Properties: message.AppendProperty(nil, message.PropUniqKey, m.id)})
	message.Place(v, 0, 0, m.position, m.stored)
	return v
}

// bodies takes all messages.
func bodies(queues []*queueCursor) (all string) {
	for q := nextOf(queues); q != nil; q = nextOf(queues) {
		all += string(q.views[0].Body())
		q.views = q.views[1:]
	}
	return all
}

// Messages of several queues come as they were stored, also within one millisecond.
func TestTheOrderOfSeveralQueues(t *testing.T) {
	for name, all := range map[string][]stored{
		"the store time counts first": {
			{"a", bert + "000000000002", 9, 1, 900, true}, {"b", anna + "000000000001", 1, 2, 100, false}},
		"two producers, one after the other": {
			{"a", bert + "000000000001", 1, 1, 100, false}, {"b", anna + "000000000001", 1, 1, 200, false}},
		"the second producer's clock is behind": {
			{"a", anna + "000000000001", 9, 1, 100, false}, {"b", bert + "000000000001", 1, 1, 200, false}},
		"one producer in one entry, which has them by queue": {
			{"a", anna + "000000000001", 1, 1, 200, false}, {"b", anna + "000000000002", 1, 1, 100, false}},
		"another producer stands between those": {
			{"a", anna + "000000000001", 1, 1, 300, false}, {"b", anna + "000000000002", 1, 1, 100, false},
			{"c", bert + "000000000001", 1, 1, 200, false}},
		"positions of two logs say nothing": {
			{"a", bert + "000000000001", 1, 5, 900, true}, {"b", anna + "000000000001", 2, 5, 100, false}},
		"each log keeps its order beside another": {
			{"a", anna + "000000000001", 9, 5, 100, false}, {"b", bert + "000000000001", 1, 5, 200, false},
			{"c", "7F000001CCCC00000000000000000001", 5, 5, 50, true}},
		"messages without an ID": {{"a", "", 2, 1, 100, false}, {"b", "", 1, 1, 200, false}},
	} {
		places := map[bool]*brokerGroup{false: {}, true: {}}
		for turn := range all { // each queue is the first once
			var queues []*queueCursor
			for i := range all {
				m := all[(i+turn)%len(all)]
				queues = append(queues, &queueCursor{broker: places[m.elsewhere], views: []message.View{m.view()}})
			}
			if got := bodies(queues); got != "abc"[:len(all)] {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}

// Each producer's messages come as they were sent, whichever queues of one entry have them.
func TestEachProducerKeepsItsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		byQueue, sent := make([][]stored, 4), map[string]string{}
		for i := range rapid.IntRange(1, 26).Draw(t, "messages") {
			who := rapid.SampledFrom([]string{anna, bert, "7F000001CCCC00000000"}).Draw(t, "producer")
			q := rapid.IntRange(0, len(byQueue)-1).Draw(t, "queue")
			m := stored{body: string(rune('a' + i)), id: fmt.Sprintf("%s%012X", who, i), position: int64(100*q + i)}
			byQueue[q] = append(byQueue[q], m)
			sent[who] += m.body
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
			came := slices.DeleteFunc([]rune(got), func(r rune) bool { return !strings.ContainsRune(own, r) })
			if string(came) != own {
				t.Fatalf("%s were sent by one producer, and came within %s", own, got)
			}
		}
	})
}
