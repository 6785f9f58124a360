package grpcapi

import (
	"fmt"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

func TestForwardedSendKeepsItsQueueInRetiredGroup(t *testing.T) {
	t.Parallel()
	b := start(t)
	retired := b.open("broker-b")
	b.members = append(b.members, retired)
	topic := catalog.NewTopic("ordered", 4)
	topic.Attributes = map[string]string{catalog.MessageType: "FIFO"}
	for _, m := range b.members {
		if err := m.Service.Admin.PutTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
	}
	for key := range 40 {
		choose := func(knows bool, fixed string) choice {
			retired.Service.Members.Retired.Store(knows)
			p := &pb.SystemProperties{MessageType: pb.MessageType_FIFO, MessageGroup: new(fmt.Sprint(key))}
			choices, st := b.server.choose(topic.Name, &pb.Message{SystemProperties: p}, fixed)
			if st != nil {
				t.Fatal(st)
			}
			return choices[0]
		}
		if before := choose(false, ""); before.m == retired && choose(true, retired.Name) != before {
			t.Errorf("key %d: a forwarded send changed its queue", key)
		}
		if choose(true, "").m == retired {
			t.Errorf("key %d: a new send went to the retired group", key)
		}
	}
}
