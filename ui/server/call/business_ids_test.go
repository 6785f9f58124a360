package call

import (
	"context"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// shortLog is a broker whose only queue has lost the message at offset 0. As in a real log, a read starts at the oldest message.
type shortLog struct{ sources.Broker }

func (shortLog) InspectTopic(string) (inspect.Topic, bool) { return inspect.Topic{}, true }

func (shortLog) Read(_, topic string, _ int32, _ int64, _ int) ([]message.View, error) {
	v := message.View(message.Append(nil, &message.Draft{Topic: []byte(topic), Body: []byte(`{"userId":7,"orderSn":"A-2"}`)}))
	message.Place(v, 0, 1, 100, 1)
	return []message.View{v}, nil
}

func (shortLog) MessagesAt(context.Context, int64) [][]byte { return nil }

type hashingTrail struct {
	notrail.NoTrail
	hasher *trail.IDHasher
}

func (t hashingTrail) IDHasher() *trail.IDHasher { return t.hasher }

func TestValuesOfExpiredMessagesAreReportedAsMissing(t *testing.T) {
	hasher, _ := trail.NewIDHasher(trail.NewIDKey())
	c := &Call{Options: sources.Options{Broker: shortLog{}}, Shared: &Shared{}, Trail: hashingTrail{hasher: hasher}, Request: httptest.NewRequest("GET", "/", nil)}
	var rows []trail.Message
	for offset, value := range []string{"A-1", "A-2"} {
		rows = append(rows, trail.Message{Broker: "a", Topic: "orders", QueueOffset: int64(offset),
			IDs: trail.IDSet{Fields: []string{"orderSn"}, Hashes: []int64{hasher.Hash(value)}}})
	}
	ctx := context.Background()
	if values, expired, err := c.IDValues(ctx, "orderSn", rows); !slices.Equal(values, []string{"", "A-2"}) || expired != 1 || err != nil {
		t.Errorf("got %q, %d expired and the error %v; want only the second value", values, expired, err)
	}
	for i, want := range []trail.BusinessID{{Missing: businessid.Expired}, {Field: "orderSn", Value: "A-2"}} {
		if got := c.NewLabeler(PageLabelTime).Label(ctx, "orders", &rows[i]); got == nil || *got != want {
			t.Errorf("offset %d has the label %+v, want %+v", i, got, want)
		}
	}
	deleted := trail.Message{ID: "old", Broker: "a", Topic: "orders", QueueOffset: 1, Position: 50}
	if got := c.NewLabeler(PageLabelTime).Label(ctx, "orders", &deleted); got == nil || got.Missing != businessid.Expired {
		t.Errorf("a message from before the topic was created again has the label %+v, want it to have expired", got)
	}
	c.Trail = notrail.NoTrail{}
	if got := c.NewLabeler(PageLabelTime).Label(ctx, "orders", &rows[1]); got != nil {
		t.Errorf("got the label %+v with the index off, want none", got)
	}
}
