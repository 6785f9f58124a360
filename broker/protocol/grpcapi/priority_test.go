package grpcapi

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func prioritized(topic string, priority int32) *pb.Message {
	m := normal(topic, "ID"+strconv.Itoa(int(priority)), strconv.Itoa(int(priority)))
	m.SystemProperties.MessageType, m.SystemProperties.Priority = pb.MessageType_PRIORITY, &priority
	return m
}

// Messages are received from high to low priority. Each keeps its priority, even one beyond the
// topic's number of queues.
func TestPrioritiesAreReceivedFromHighToLow(t *testing.T) {
	b := start(t)
	r := b.send(prioritized("alarms", 1), prioritized("alarms", 9), prioritized("alarms", 0), prioritized("alarms", 2))
	if r.GetStatus().GetCode() != pb.Code_OK {
		t.Fatal(r)
	}
	awaitSettings(t, b.consumer("c", "billing"))
	got, _ := b.receive("c", "billing", "alarms", nil)
	var priorities []int32
	for _, m := range got {
		sp := m.GetSystemProperties()
		if sp.GetMessageType() != pb.MessageType_PRIORITY ||
			string(m.GetBody()) != strconv.Itoa(int(sp.GetPriority())) ||
			len(m.GetUserProperties()) > 0 {
			t.Errorf("%v", m)
		}
		priorities = append(priorities, sp.GetPriority())
	}
	if !slices.Equal(priorities, []int32{9, 2, 1, 0}) {
		t.Errorf("%v", priorities)
	}
}

// A priority cannot be combined with another message type, and a topic accepts only its own type.
func TestPrioritiesAndTypes(t *testing.T) {
	b := start(t)
	soon := timestamppb.New(time.Now().Add(time.Minute))
	for _, c := range []struct {
		what, topic string
		change      func(*pb.SystemProperties)
		refused     string
	}{
		{"a priority", "alarms", func(*pb.SystemProperties) {}, ""},
		{"one to a mixed topic", "all", func(*pb.SystemProperties) {}, ""},
		{"one to a topic of another type", "orders", func(*pb.SystemProperties) {},
			"expected type is NORMAL, but actual type is PRIORITY"},
		{"a delayed one", "alarms", func(sp *pb.SystemProperties) { sp.DeliveryTimestamp = soon },
			"expected type is PRIORITY, but actual type is DELAY"},
		{"one with a message group", "alarms", func(sp *pb.SystemProperties) { sp.MessageGroup = proto.String("g") },
			"expected type is PRIORITY, but actual type is FIFO"},
		{"none", "alarms", func(sp *pb.SystemProperties) { sp.Priority = nil },
			"expected type is PRIORITY, but actual type is NORMAL"},
		{"a half message", "alarms", func(sp *pb.SystemProperties) { sp.MessageType = pb.MessageType_TRANSACTION },
			"expected type is PRIORITY, but actual type is TRANSACTION"},
	} {
		m := prioritized(c.topic, 3)
		c.change(m.SystemProperties)
		st, want := b.send(m).GetStatus(), pb.Code_OK
		if c.refused != "" {
			want = pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE
		}
		if st.GetCode() != want || !strings.Contains(st.GetMessage(), c.refused) {
			t.Errorf("%s: %v", c.what, st)
		}
	}
	if st := b.send(prioritized("alarms", -7)).GetStatus(); st.GetCode() != pb.Code_BAD_REQUEST ||
		!strings.Contains(st.GetMessage(), "greater than or equal to 0, but is -7") {
		t.Errorf("a negative one: %v", st)
	}
	topic, _ := b.svc.Admin.Topic("alarms")
	if types := acceptedTypes(&topic); !slices.Equal(types, []pb.MessageType{pb.MessageType_PRIORITY}) {
		t.Errorf("clients are told that the topic takes %v", types)
	}
}
