package grpcapi

import (
	"context"
	"math"
	"slices"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// retryPolicy returns the delays, in seconds, and the number of attempts in a group's client settings.
func (b *broker) retryPolicy(group string) (waits []float64, attempts int32) {
	p := awaitSettings(b.t, b.consumer("c-"+group, group)).GetBackoffPolicy()
	for _, d := range p.GetCustomizedBackoff().GetNext() {
		waits = append(waits, d.AsDuration().Seconds())
	}
	return waits, p.GetMaxAttempts()
}

// Consumers get their group's own retry delays if it has any. The default is 1 s for ordered
// groups, and 10 s up to 2 h for others.
func TestRetryPolicyInSettings(t *testing.T) {
	b := start(t)
	for name, change := range map[string]func(*catalog.Group){
		"ordered": func(g *catalog.Group) { g.ConsumeMessageOrderly = true },
		"forever": func(g *catalog.Group) { g.ConsumeMessageOrderly, g.RetryMaxTimes = true, math.MaxInt32 },
		"own": func(g *catalog.Group) {
			next := &catalog.CustomizedRetryPolicy{NextMillis: []int64{1000, 2000}}
			g.RetryMaxTimes, g.RetryPolicy = 3, &catalog.RetryPolicy{Type: "CUSTOMIZED", Customized: next}
		},
	} {
		g := catalog.NewGroup(name)
		change(&g)
		if err := b.svc.Admin.PutGroup(context.Background(), g); err != nil {
			t.Fatal(err)
		}
	}
	usual := []float64{10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1200, 1800, 3600, 7200}
	for name, want := range map[string]struct {
		waits    []float64
		attempts int32
	}{
		"plain": {usual, 17}, "ordered": {[]float64{1}, math.MaxInt32},
		"forever": {[]float64{1}, math.MaxInt32}, "own": {[]float64{1, 2}, 4},
	} {
		if waits, attempts := b.retryPolicy(name); !slices.Equal(waits, want.waits) || attempts != want.attempts {
			t.Errorf("%s: %v s, %d attempts", name, waits, attempts)
		}
	}
}

func TestAFIFOTopicOrdersItsGroups(t *testing.T) {
	b := start(t)
	chosen := catalog.NewGroup("chosen")
	chosen.Attributes = map[string]string{catalog.StaysUnordered: "true"}
	for _, g := range []catalog.Group{catalog.NewGroup("existing"), chosen} {
		if err := b.svc.Admin.PutGroup(t.Context(), g); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		group, topic string
		attempts     int32
	}{{"new", "steps", math.MaxInt32}, {"existing", "steps", math.MaxInt32}, {"chosen", "steps", 17}, {"plain", "orders", 17}} {
		subscription := &pb.Subscription{Group: resource(c.group), Subscriptions: []*pb.SubscriptionEntry{
			{Topic: resource(c.topic), Expression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"}}}}
		s := awaitSettings(t, b.sendSettings(c.group, &pb.Settings{ClientType: pb.ClientType_PUSH_CONSUMER.Enum(),
			PubSub: &pb.Settings_Subscription{Subscription: subscription}}))
		stored, _ := b.svc.Admin.Group(c.group)
		isOrdered := c.attempts != 17
		if s.GetSubscription().GetFifo() != isOrdered || stored.ConsumeMessageOrderly != isOrdered ||
			s.GetBackoffPolicy().GetMaxAttempts() != c.attempts {
			t.Errorf("%+v: got %v and %+v", c, s, stored)
		}
	}
}
