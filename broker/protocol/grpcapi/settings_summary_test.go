package grpcapi

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

func pushConsumer(group string, entries ...*pb.SubscriptionEntry) *pb.Settings {
	kind := pb.ClientType_PUSH_CONSUMER
	return &pb.Settings{
		ClientType: &kind, RequestTimeout: durationpb.New(3 * time.Second),
		UserAgent: &pb.UA{Language: pb.Language_GOLANG, Version: "5.1.4", Platform: "linux", Hostname: "shop-7"},
		PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{Group: resource(group),
			Subscriptions: entries}},
	}
}

func entryOf(topic, expression string) *pb.SubscriptionEntry {
	return &pb.SubscriptionEntry{Topic: resource(topic),
		Expression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: expression}}
}

func settingsMessage(s *pb.Settings) *pb.TelemetryCommand {
	return &pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: s}}
}

// All broker groups show the settings that were last returned to the client.
func TestSettingsSummary(t *testing.T) {
	b := start(t)
	b.members = append(b.members, b.open("broker-b"))
	g := catalog.NewGroup("billing")
	g.RetryMaxTimes, g.RetryPolicy = 2,
		&catalog.RetryPolicy{Type: "CUSTOMIZED",
			Customized: &catalog.CustomizedRetryPolicy{NextMillis: []int64{0, 0, 1000, 2000}}}
	if err := b.svc.Admin.PutGroup(context.Background(), g); err != nil {
		t.Fatal(err)
	}
	start := time.Now().UnixMilli()
	stream := b.sendSettings("c", pushConsumer("billing", entryOf("orders", "paid")))
	awaitSettings(t, stream)
	first, found := b.svc.Inspect.Client("c", "")
	if !found || first.Settings == nil || first.Settings.GivenAt < start {
		t.Fatalf("%+v", first)
	}
	want := &inspect.ClientSettings{
		GivenAt: first.Settings.GivenAt, ClientType: "PUSH_CONSUMER", RequestTimeout: 3000,
		UserAgent: inspect.UserAgent{Language: "GOLANG", Version: "5.1.4", Platform: "linux", Hostname: "shop-7"},
		Backoff:   &inspect.Backoff{MaxAttempts: 3, Strategy: "customized", Delays: []int64{1000, 2000}},
		Subscription: &inspect.Subscribed{
			Group: "billing", ReceiveBatchSize: 32, LongPolling: 20_000,
			Subscriptions: []inspect.Subscription{{Topic: "orders", Type: "TAG", Expression: "paid"}},
		},
	}
	if !reflect.DeepEqual(first.Settings, want) {
		t.Errorf("%+v", first.Settings)
	}
	if other, _ := b.members[1].Service.Inspect.Client("c", ""); other.Settings != first.Settings {
		t.Errorf("broker-b says %+v", other.Settings)
	}

	g.RetryMaxTimes, g.RetryPolicy = 4,
		&catalog.RetryPolicy{Type: "EXPONENTIAL", Exponential: &catalog.ExponentialRetryPolicy{InitialMillis: 500,
			MaxMillis: 8000, Multiplier: 2}}
	if err := b.svc.Admin.PutGroup(context.Background(), g); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Heartbeat(as("c"), &pb.HeartbeatRequest{Group: resource("billing")}); err != nil {
		t.Fatal(err)
	}
	if d, _ := b.svc.Inspect.Client("c", ""); d.Settings != first.Settings {
		t.Errorf("the summary changed before the client got new settings: %+v", d.Settings)
	}
	if err := stream.Send(settingsMessage(pushConsumer("billing", entryOf("orders", "*"),
		entryOf("all", "x")))); err != nil {
		t.Fatal(err)
	}
	awaitSettings(t, stream)
	again, _ := b.svc.Inspect.Client("c", "")
	if got := again.Settings.Backoff; !reflect.DeepEqual(got,
		&inspect.Backoff{MaxAttempts: 5, Strategy: "exponential", Initial: 500, Max: 8000, Multiplier: 2,
			Delays: []int64{}}) {
		t.Errorf("%+v", got)
	}
	if subs := again.Settings.Subscription.Subscriptions; len(subs) != 2 || subs[0].Expression != "*" ||
		again.Settings.GivenAt < first.Settings.GivenAt {
		t.Errorf("%+v", again.Settings)
	}

	kind := pb.ClientType_PRODUCER
	awaitSettings(t, b.sendSettings("p", &pb.Settings{ClientType: &kind,
		PubSub: &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: []*pb.Resource{resource("orders")}}}}))
	p, _ := b.svc.Inspect.Client("p", "")
	if got := p.Settings.Publishing; !reflect.DeepEqual(got,
		&inspect.Publishing{Topics: []string{"orders"}, MaxBodyBytes: maxBody, ValidateMessageType: true}) ||
		p.Settings.Subscription != nil {
		t.Errorf("%+v", p.Settings)
	}
	if p.Settings.Backoff.Strategy != "exponential" || p.Settings.Backoff.MaxAttempts != sendAttempts {
		t.Errorf("%+v", p.Settings.Backoff)
	}
}

// A client that rejoins with a heartbeat keeps its settings.
func TestSummaryAfterRejoin(t *testing.T) {
	b := start(t)
	stream := b.consumer("c", "billing")
	awaitSettings(t, stream)
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the client has left", func() bool { _, found := b.svc.Inspect.Client("c", ""); return !found })
	if _, err := b.Heartbeat(as("c"), &pb.HeartbeatRequest{Group: resource("billing")}); err != nil {
		t.Fatal(err)
	}
	if d, _ := b.svc.Inspect.Client("c", ""); d.Settings == nil || d.Settings.ClientType != "SIMPLE_CONSUMER" {
		t.Errorf("%+v", d)
	}
}

// Settings that another node forwards (mirrors) for its client are shown with that node's values and timestamp. A
// client cannot forge them.
func TestMirroredSettings(t *testing.T) {
	b := start(t)
	kind := pb.ClientType_PUSH_CONSUMER
	remote := &pb.Settings{
		ClientType: &kind, BackoffPolicy: &pb.RetryPolicy{MaxAttempts: 99},
		PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{Group: resource("billing")}},
	}
	stream, err := b.Telemetry(b.server.asClient(context.Background(), &client{id: "c"}, anyGroup))
	if err == nil {
		err = stream.Send(asMirrored(remote, 1234))
	}
	if err != nil {
		t.Fatal(err)
	}
	awaitSettings(t, stream)
	if d, _ := b.svc.Inspect.Client("c", ""); d.Settings == nil || d.Settings.GivenAt != 1234 ||
		d.Settings.Backoff.MaxAttempts != 99 {
		t.Errorf("%+v", d.Settings)
	}
	forged := b.sendSettings("forger", remote)
	if err := forged.Send(asMirrored(remote, 1234)); err != nil {
		t.Fatal(err)
	}
	awaitSettings(t, forged)
	if s := awaitSettings(t, forged); s.GetBackoffPolicy().GetMaxAttempts() == 99 {
		t.Error("a client chose its own retry policy")
	}
}

// The summary is bounded, and reports how many items it omits.
func TestShownSettingsAreBounded(t *testing.T) {
	long := strings.Repeat("语", 100_000)
	entries := []*pb.SubscriptionEntry{entryOf("orders", long)}
	for i := range maxClientTopics {
		entries = append(entries, entryOf(fmt.Sprint("t", i), "*"))
	}
	settings := pushConsumer("billing", entries...)
	settings.UserAgent = &pb.UA{Version: long, Platform: long, Hostname: long}
	settings.BackoffPolicy = &pb.RetryPolicy{MaxAttempts: 1001,
		Strategy: &pb.RetryPolicy_CustomizedBackoff{CustomizedBackoff: &pb.CustomizedBackoff{Next: slices.Repeat(
			[]*durationpb.Duration{durationpb.New(time.Second)}, 1000)}}}
	s := new(Server).summarize(settings, 1)
	if n := len(s.Subscription.Subscriptions); n != maxSummaryItems ||
		s.Subscription.SubscriptionsOmitted != len(entries)-n {
		t.Errorf("%d kept, %d omitted", n, s.Subscription.SubscriptionsOmitted)
	}
	if e := s.Subscription.Subscriptions[0].Expression; len(e) > maxSummaryExpression+len("…") || !strings.HasSuffix(e, "语…") {
		t.Errorf("%d bytes: %q", len(e), e[len(e)-8:])
	}
	if len(s.UserAgent.Version+s.UserAgent.Platform+s.UserAgent.Hostname) > maxLabelBytes+2*maxSummaryName+3*len("…") ||
		s.UserAgent.Language != "" {
		t.Errorf("%+v", s.UserAgent)
	}
	if n := len(s.Backoff.Delays); n != maxSummaryItems || s.Backoff.DelaysOmitted != 1000-n {
		t.Errorf("%d delays kept, %d omitted", n, s.Backoff.DelaysOmitted)
	}
	for i := range entries {
		entries[i] = entryOf("orders", long)
	}
	bytes := 0
	for _, one := range new(Server).summarize(settings, 1).Subscription.Subscriptions {
		bytes += len(one.Topic) + len(one.Expression)
	}
	if bytes == 0 || bytes > maxSummaryBytes {
		t.Errorf("%d bytes are kept", bytes)
	}
	topics := slices.Repeat([]*pb.Resource{resource(strings.Repeat("x", 127))}, maxClientTopics)
	p := new(Server).summarize(&pb.Settings{
		PubSub: &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: topics}}}, 1).Publishing
	if len(p.Topics) != maxSummaryItems || p.TopicsOmitted != maxClientTopics-maxSummaryItems {
		t.Errorf("%d topics kept, %d omitted", len(p.Topics), p.TopicsOmitted)
	}
}

// withProperties adds keys and values as the Java SDK 5.2.2 encodes them: in field 9 of Settings, a map of strings.
func withProperties(t *testing.T, s *pb.Settings, pairs ...string) *pb.Settings {
	var b []byte
	for pair := range slices.Chunk(pairs, 2) {
		entry := protowire.AppendString([]byte{0x0a}, pair[0])
		b = protowire.AppendBytes(append(b, 0x4a), protowire.AppendString(append(entry, 0x12), pair[1]))
	}
	if err := (proto.UnmarshalOptions{Merge: true}).Unmarshal(b, s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestClientProperties(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.sendSettings("c", withProperties(t, pushConsumer("billing", entryOf("orders", "*")),
		"app", "old", "zone", "华东", "app", "billing", "empty", "", "damaged", "a\xff")))
	d, _ := b.svc.Inspect.Client("c", "")
	want := map[string]string{"app": "billing", "zone": "华东", "empty": "", "damaged": "a\ufffd"}
	if !reflect.DeepEqual(d.Settings.Properties, want) || d.Settings.PropertiesOmitted != 0 {
		t.Errorf("%+v", d.Settings)
	}
}

func TestClientPropertiesAreLimited(t *testing.T) {
	for valueBytes, want := range map[int]int{1: maxSummaryItems, 2000: 15} {
		var pairs []string
		for i := range 120 {
			pairs = append(pairs, fmt.Sprint("key", i), strings.Repeat("x", valueBytes))
		}
		s := new(Server).summarize(withProperties(t, &pb.Settings{}, pairs...), 1)
		if len(s.Properties) != want || s.PropertiesOmitted != 120-want {
			t.Errorf("values of %d bytes: %d are kept and %d omitted", valueBytes, len(s.Properties), s.PropertiesOmitted)
		}
	}
}
