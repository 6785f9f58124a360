package clickhouse

import (
	"context"
	"reflect"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestTakenMeanwhile(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for _, c := range []struct {
			queue    int32
			at       int64
			messages uint32
			group    string
			topic    string
		}{{7, 1, 3, "g", "alarms"}, {7, 5, 4, "g", "alarms"}, {9, 5, 1, "g", "alarms"}, {9, 5, 9, "other", "alarms"},
			{8, 5, 9, "g", "orders"}, {5, 5, 0, "g", "alarms"}, {6, 10, 9, "g", "alarms"}, {4, 0, 9, "g", "alarms"}} {
			d := someDelivery
			d.Topic, d.Group, d.QueueID, d.Messages, d.SentMicros = c.topic, c.group, c.queue, c.messages,
				at+c.at*second
			d.From, d.To = 0, 2000 // spans several offset buckets
			b.Delivery(&d)
		}
	})
	var priorities trail.Priorities = s
	got, err := priorities.TakenMeanwhile(context.Background(), trail.TakenQuery{Group: "g",
		Broker: someDelivery.Broker, Topic: "alarms", FromMicros: at + second, ToMicros: at + 10*second})
	want := []trail.TakenOfQueue{{QueueID: 7, Messages: 7}, {QueueID: 9, Messages: 1}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v %v", got, err)
	}
}
