package grpcapi

import (
	"context"
	"fmt"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A callPath is a connection that carries a client's calls, either directly or from a forwarding node.
type callPath struct {
	*broker
	ctx    context.Context
	conn   *grpc.ClientConn
	served *h2.Conn
}

// connect opens a callPath for c. If relayed is true, its calls look as if another node forwarded them. If stream is
// true, a telemetry stream stays open on it.
func (b *broker) connect(c *client, relayed, stream bool) *callPath {
	w := &callPath{ctx: as(c.id), conn: b.dial(insecure.NewCredentials())}
	w.broker = &broker{t: b.t, MessagingServiceClient: pb.NewMessagingServiceClient(w.conn)}
	if relayed {
		w.ctx = b.server.asClient(context.Background(), c, anyGroup)
	}
	before := c.telemetry.Load()
	t := w.consumerOn(w.ctx, "billing")
	awaitSettings(b.t, t)
	c.mu.Lock()
	w.served = c.streams[len(c.streams)-1].conn
	c.mu.Unlock()
	if !stream {
		_ = t.CloseSend()
		testenv.Eventually(b.t, "the stream ends", func() bool { return c.telemetry.Load() == before })
	}
	return w
}

// One of a push consumer's connections closes after a receive, while another of its streams stays open. The broker
// must stop renewing the message's lease if, and only if, the receive's response may have been lost with that
// connection.
func TestRenewalStopsIfResponseMayBeLost(t *testing.T) {
	t.Parallel()
	type kind struct{ relayed, stream bool }
	own, proxys, relays, mirrors := kind{false, true}, kind{false, false}, kind{true, false}, kind{true, true}
	for name, x := range map[string]struct {
		receive kind
		other   *kind // the connection that closes; nil means the receive's own
		renewed bool
	}{
		"its own connection":                  {receive: own},
		"the relaying node's":                 {receive: relays},
		"its connection to the relaying node": {receive: relays, other: &mirrors},
		"a proxy's, after the call":           {receive: proxys, renewed: true},
		"an older one of its own":             {receive: own, other: &own, renewed: true},
		"an uninvolved node's connection":     {receive: own, other: &mirrors, renewed: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t)
			c, _ := b.server.caller(incoming("c"))
			b.connect(c, true, true)
			by := b.connect(c, x.receive.relayed, x.receive.stream)
			ends := by
			if x.other != nil {
				ends = b.connect(c, x.other.relayed, x.other.stream)
			}
			b.send(normal("orders", "ID1", "x"))
			got, st := by.receiveOn(by.ctx, "billing", "orders",
				func(r *pb.ReceiveMessageRequest) { r.AutoRenew = true })
			if len(got) != 1 {
				t.Fatalf("%d messages: %v", len(got), st)
			}
			left := int32(1)
			if ends != by && x.receive.stream {
				left++
			}
			_ = ends.conn.Close()
			testenv.Eventually(t, "the connection closes", func() bool { return ends.served.Ended() && c.telemetry.Load() == left })
			if renewed := len(b.server.renewals.due(time.Now().Add(leaseDuration))) == 1; renewed != x.renewed {
				t.Errorf("renewed: %v", renewed)
			}
		})
	}
}

// A proxy gives each call its own connection and closes the telemetry stream when it is idle. That must not stop the
// broker from renewing the client's leases, whether the client's node is the leader or relays to it. Renewal stops
// when the client expires.
func TestRenewalsOutliveATelemetryStreamThatAProxyCloses(t *testing.T) {
	t.Parallel()
	for _, relayed := range []bool{false, true} {
		b := start(t)
		c, _ := b.server.caller(incoming("c"))
		by, telemetry := b.connect(c, relayed, false), b.connect(c, relayed, true)
		ctx := by.ctx
		if relayed {
			ctx = withOrigin(ctx, &client{}, by.served)
		}
		b.send(normal("orders", "ID1", "x"))
		got, st := by.receiveOn(ctx, "billing", "orders", func(r *pb.ReceiveMessageRequest) { r.AutoRenew = true })
		if len(got) != 1 {
			t.Fatalf("%d messages: %v", len(got), st)
		}
		_ = telemetry.conn.Close()
		testenv.Eventually(t, "the stream ends", func() bool { return c.telemetry.Load() == 0 })
		if len(b.server.renewals.due(time.Now().Add(leaseDuration))) != 1 {
			t.Errorf("relayed %t: the lease is no longer renewed", relayed)
		}
		b.server.expireIdle(time.Now().UnixMilli() + idleMillis + 1000)
		if b.server.renewals.any() {
			t.Errorf("relayed %t: the lease of an expired client is still renewed", relayed)
		}
	}
}

// Behind a proxy, only a repeated attempt ID shows that a response was lost. Other messages keep their renewals.
func TestRepeatedAttemptEndsItsRenewals(t *testing.T) {
	t.Parallel()
	for _, relayed := range []bool{false, true} {
		b := start(t)
		c, _ := b.server.caller(incoming("c"))
		by := b.connect(c, relayed, false)
		var receipts []string
		for i, attempt := range []string{"slow", "", "lost", "", "lost"} {
			b.send(normal("orders", fmt.Sprint("ID", i), "x"))
			got, st := by.receiveOn(by.ctx, "billing", "orders",
				func(r *pb.ReceiveMessageRequest) { r.AutoRenew, r.AttemptId = true, &attempt })
			if len(got) != 1 {
				t.Fatalf("%d messages: %v", len(got), st)
			}
			receipts = append(receipts, got[0].GetSystemProperties().GetReceiptHandle())
		}
		l := &b.server.renewals
		for i, receipt := range receipts {
			r, _, _ := l.tryHold([]byte(receipt), "billing", "orders")
			if (r == nil) != (i == 2) {
				t.Errorf("relayed %t: message %d is renewed: %t", relayed, i, r != nil)
			}
			if r != nil {
				l.release(r, true)
			}
		}
		if len(l.byAttempt) > 0 {
			t.Errorf("%d attempts remain", len(l.byAttempt))
		}
	}
}

// A push consumer retries an ordered message in its memory, so a redelivery would give it a second copy.
func TestOnlyAGroupWithoutARetryLimitKeepsItsLeasesForDays(t *testing.T) {
	t.Parallel()
	for _, ordered := range []bool{false, true} {
		b := start(t)
		g := catalog.NewGroup("billing")
		g.ConsumeMessageOrderly = ordered
		if err := b.svc.Admin.PutGroup(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		c, _ := b.server.caller(incoming("c"))
		by := b.connect(c, false, true)
		b.send(normal("orders", "ID1", "x"))
		if got, st := by.receiveOn(by.ctx, "billing", "orders", func(r *pb.ReceiveMessageRequest) { r.AutoRenew = true }); len(got) != 1 {
			t.Fatalf("%d messages: %v", len(got), st)
		}
		if renewed := len(b.server.renewals.due(time.Now().Add(48*time.Hour))) == 1; renewed != ordered {
			t.Errorf("ordered %t: renewed after two days: %t", ordered, renewed)
		}
	}
}
