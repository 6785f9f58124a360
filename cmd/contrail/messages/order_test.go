package messages

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Messages of several queues come as they were stored, also within one millisecond.
func TestTheOrderOfSeveralQueues(t *testing.T) {
	const anna, bert = "7F000001AAAA00000000", "7F000001BBBB00000000"
	type stored struct {
		body, id               string
		born, stored, position int64
		elsewhere              bool // in another broker group
	}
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
		"messages without an ID": {{"a", "", 2, 1, 100, false}, {"b", "", 1, 1, 200, false}},
	} {
		places := map[bool]*place{false: {}, true: {}}
		host := netip.MustParseAddrPort("127.0.0.1:1")
		for turn := range all { // each queue is the first once
			var queues []*tailed
			for i := range all {
				m := all[(i+turn)%len(all)]
				v := message.Append(nil, &message.Draft{Topic: []byte("orders"), Body: []byte(m.body), BornTime: m.born,
					BornHost: host, StoreHost: host,
					Properties: message.AppendProperty(nil, message.PropUniqKey, m.id)})
				message.Place(v, int32(i), 0, m.position, m.stored)
				queues = append(queues, &tailed{at: places[m.elsewhere], views: []message.View{v}})
			}
			got := ""
			for q := nextOf(queues); q != nil; q = nextOf(queues) {
				got += string(q.views[0].Body())
				q.views = nil
			}
			if got != "abc"[:len(all)] {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}
