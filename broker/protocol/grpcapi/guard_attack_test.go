package grpcapi

import (
	"context"
	"fmt"
	"net"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// called returns a context with the metadata of ctx and the given client ID.
func called(id string, ctx context.Context) context.Context {
	md, _ := metadata.FromOutgoingContext(ctx)
	md = md.Copy()
	md.Set(clientIDKey, id)
	return metadata.NewOutgoingContext(context.Background(), md)
}

// from returns a client that connects from the given loopback address.
func (b *broker) from(ip string) pb.MessagingServiceClient {
	conn, err := grpc.NewClient(b.server.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).DialContext(ctx, "tcp", addr)
		}))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { conn.Close() })
	return pb.NewMessagingServiceClient(conn)
}

// Access is checked against the call's own address, not the address from which the same client ID
// first called.
func TestAccessUsesCallAddress(t *testing.T) {
	b := guarded(t)
	g := b.server.o.Guard
	r, err := g.Rules().Apply(&access.Change{Kind: access.PutPolicies,
		User: "shop", Policies: []access.Policy{{Resource: "Topic:orders", Actions: access.Pub,
			From: []string{"127.0.0.2"}}}}, g.Sealer())
	if err != nil {
		t.Fatal(err)
	}
	g.SetRules(r)
	inside, outside := b.from("127.0.0.2"), b.from("127.0.0.3")
	for i, c := range []struct {
		from pb.MessagingServiceClient
		id   string
		want pb.Code
	}{{outside, "a", pb.Code_UNAUTHORIZED}, {inside, "b", pb.Code_OK}, {outside, "b", pb.Code_UNAUTHORIZED},
		{inside, "a", pb.Code_OK}} {
		a, err := c.from.SendMessage(called(c.id, signed("shop", "shop's secret")),
			&pb.SendMessageRequest{Messages: []*pb.Message{normal("orders", fmt.Sprint("m", i), "x")}})
		if err != nil || a.GetStatus().GetCode() != c.want {
			t.Errorf("call %d: %v %v", i, a.GetStatus(), err)
		}
	}
}

// Unauthenticated callers are not registered, because they could fill the client table.
func TestUnauthenticatedClientsNotRegistered(t *testing.T) {
	b := guarded(t)
	for i := range 50 {
		_, _ = b.Heartbeat(as(fmt.Sprint("x", i)), &pb.HeartbeatRequest{})
	}
	b.server.clients.mu.Lock()
	defer b.server.clients.mu.Unlock()
	if n := len(b.server.clients.by); n > 0 {
		t.Errorf("%d", n)
	}
}

// Two users with the same client ID are separate clients, and one cannot terminate the other.
func TestClientIDIsScopedToUser(t *testing.T) {
	b := guarded(t)
	open := func(user string) *client {
		g, err := b.Telemetry(called("victim", signed(user, user+"'s secret")))
		if err != nil {
			t.Fatal(err)
		}
		kind := pb.ClientType_PRODUCER
		_ = g.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: &pb.Settings{ClientType: &kind,
			PubSub: &pb.Settings_Publishing{Publishing: &pb.Publishing{}}}}})
		_, err = g.Recv()
		if err != nil {
			t.Fatal(err)
		}
		b.server.clients.mu.Lock()
		defer b.server.clients.mu.Unlock()
		return b.server.clients.by[clientKey{user, "victim"}]
	}
	shop, billing := open("shop"), open("billing")
	if shop == nil || billing == nil || shop == billing || shop.stream() == billing.stream() {
		t.Fatalf("%p %p", shop, billing)
	}
	if _, err := b.NotifyClientTermination(called("victim", signed("billing", "billing's secret")),
		&pb.NotifyClientTerminationRequest{}); err != nil {
		t.Fatal(err)
	}
	if shop.stream() == nil {
		t.Error("another user terminated the client")
	}
}

// If a call has two signatures, the first one counts, on both the fast path and the regular handler.
func TestTwoSigners(t *testing.T) {
	b := guarded(t)
	send := func(ctx context.Context) pb.Code {
		a, err := b.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{normal("orders", "m", "x")}})
		if err != nil {
			t.Fatal(err)
		}
		return a.GetStatus().GetCode()
	}
	shop, billing := called("c", signed("shop", "shop's secret")), called("c", signed("billing", "billing's secret"))
	if code := send(shop); code != pb.Code_OK {
		t.Fatal(code)
	}
	both, _ := metadata.FromOutgoingContext(billing)
	more, _ := metadata.FromOutgoingContext(shop)
	ctx := metadata.NewOutgoingContext(context.Background(), metadata.Join(both, more))
	for name, ctx := range map[string]context.Context{"direct": ctx, "by the handler": byHandler(ctx)} {
		if code := send(ctx); code != pb.Code_UNAUTHORIZED {
			t.Errorf("%s: %v", name, code)
		}
	}
}
