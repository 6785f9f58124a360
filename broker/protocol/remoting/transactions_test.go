package remoting

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A producer that has not found the new leader yet is asked through the member to which it is connected; when it is
// gone others are.
func TestTheSenderIsAskedThroughItsMember(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	follower, l := g.followers()[0], g.leader()
	sender := startProgram(t, follower.addr(), says(nil))
	beat := func(id string) string { return `{"clientID":"` + id + `","producerDataSet":[{"groupName":"pg"}]}` }
	sender.do(wire.Heartbeat, beat("sender"))
	sender.do(wire.SendMessageV2, "x", sendFields("orders")...)
	other := startProgram(t, l.addr(), says(nil))
	other.do(wire.Heartbeat, beat("other"))
	m := message.Append(nil,
		&message.Draft{Topic: []byte("orders"), BornHost: netip.MustParseAddrPort("10.0.0.1:1"),
			StoreHost: netip.MustParseAddrPort("10.0.0.1:1")})
	asked := func() string {
		client, ask, _, ok := l.front.Producer(group.Sender{Group: "pg", ClientID: "sender"})
		if ok {
			ask(&service.Check{UniqKey: "k", Message: m})
		}
		return client
	}
	if got := asked(); got != "sender" {
		t.Fatalf("%q is asked", got)
	}
	g.await("check that reaches the sender", func() bool { return sender.heard(wire.CheckTransaction) != nil })
	if f := sender.heard(wire.CheckTransaction); f.String("transactionId") != "k" || f.Get(toField) != nil {
		t.Errorf("asked with %v", f.Fields)
	}
	sender.c.Close()
	g.await("another producer that is asked", func() bool { return asked() == "other" })
	g.await("check that reaches the other one", func() bool { return other.heard(wire.CheckTransaction) != nil })
}
