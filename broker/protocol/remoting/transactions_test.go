package remoting

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A transaction check reaches a producer that is connected to a follower. Once that producer is
// gone, another one is chosen.
func TestTransactionCheckViaFollower(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	follower, l := g.followers()[0], g.leader()
	sender := startFakeClient(t, follower.addr(), respondWith(nil))
	beat := func(id string) string { return `{"clientID":"` + id + `","producerDataSet":[{"groupName":"pg"}]}` }
	sender.do(wire.Heartbeat, beat("sender"))
	sender.do(wire.SendMessageV2, "x", sendFields("orders")...)
	other := startFakeClient(t, l.addr(), respondWith(nil))
	other.do(wire.Heartbeat, beat("other"))
	m := message.Append(nil,
		&message.Draft{Topic: []byte("orders"), BornHost: netip.MustParseAddrPort("10.0.0.1:1"),
			StoreHost: netip.MustParseAddrPort("10.0.0.1:1")})
	asked := func() string {
		target := l.server.Producer(group.Sender{Group: "pg", ClientID: "sender"})
		if target.Send != nil {
			target.Send(&service.Check{UniqKey: "k", Message: m})
		}
		return target.ClientID
	}
	if got := asked(); got != "sender" {
		t.Fatalf("the check went to %q", got)
	}
	g.await("the check to reach the sender", func() bool { return sender.received(wire.CheckTransaction) != nil })
	if f := sender.received(wire.CheckTransaction); f.String("transactionId") != "k" || f.Get(toField) != nil {
		t.Errorf("the check has the fields %v", f.Fields)
	}
	sender.c.Close()
	g.await("another producer to be chosen", func() bool { return asked() == "other" })
	g.await("the check to reach the other producer", func() bool { return other.received(wire.CheckTransaction) != nil })
}
