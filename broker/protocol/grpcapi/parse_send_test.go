package grpcapi

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service"
)

// matchesHandler checks that the fast path parses b as the regular handler does. It returns false
// if the fast path declines b.
func matchesHandler(t *testing.T, b []byte) bool {
	t.Helper()
	var p sendRequest
	if !p.read(b) {
		return false
	}
	r := &pb.SendMessageRequest{}
	if err := proto.Unmarshal(b, r); err != nil || len(r.GetMessages()) != 1 {
		t.Fatalf("the fast path accepted something other than a one-message request: %v, %v", err, r)
	}
	m := r.GetMessages()[0]
	s := &Server{o: Options{Members: func() []*Member { return nil }}}
	if st := s.checkMessage(m, len(m.GetBody())); st != nil {
		t.Fatalf("the fast path accepted a message that the handler rejects: %v\n%v", st, m)
	}
	if string(p.topic) != m.GetTopic().GetName() || string(p.namespace) != m.GetTopic().GetResourceNamespace() ||
		string(p.body) != string(m.GetBody()) || p.kind != typeOf(m.GetSystemProperties()) ||
		string(p.group) != m.GetSystemProperties().GetMessageGroup() ||
		string(p.lite) != m.GetSystemProperties().GetLiteTopic() || string(p.id) != m.GetSystemProperties().GetMessageId() {
		t.Fatalf("%+v\n%v", p, m)
	}
	local, remote := &service.SendHeader{ProducerGroup: p.topic}, &service.SendHeader{ProducerGroup: p.topic}
	p.header(local)
	header(remote, m)
	if local.SysFlag != remote.SysFlag || local.BornTime != remote.BornTime ||
		local.MaxReconsumeTimes != remote.MaxReconsumeTimes || !slices.Equal(sorted(local), sorted(remote)) {
		t.Fatalf("%+v\n%+v\n%q\n%q", local, remote, local.Properties, remote.Properties)
	}
	return true
}

// sorted returns a header's properties in sorted order, because user properties are unordered.
func sorted(h *service.SendHeader) []string {
	return slices.Sorted(slices.Values(strings.Split(string(h.Properties), "\x02")))
}

// texts holds valid and invalid property values.
var texts = []string{"", "a", "paid", "订单", "a b", " ", "\t", "\x01", "\u0085", "\u3000", "x|y", "KEYS", "TAGS",
	"\u00e9t\u00e9", strings.Repeat("0", 64), strings.Repeat("long", 90), "\x7f"}

func text(r *rand.Rand) string {
	if r.IntN(3) > 0 {
		return texts[1+r.IntN(4)]
	}
	return texts[r.IntN(len(texts))]
}

func maybe(r *rand.Rand) *string {
	if r.IntN(2) == 0 {
		return nil
	}
	s := text(r)
	return &s
}

func anyMessage(r *rand.Rand) *pb.Message {
	sp := &pb.SystemProperties{
		Tag: maybe(r), MessageId: text(r), MessageType: pb.MessageType(1 + r.IntN(2)), BornHost: text(r),
		MessageGroup: maybe(r), TraceContext: maybe(r), BodyEncoding: pb.Encoding(r.IntN(3)),
		BodyDigest: &pb.Digest{Type: pb.DigestType_CRC32, Checksum: "0"},
	}
	for range r.IntN(3) {
		sp.Keys = append(sp.Keys, text(r))
	}
	if r.IntN(5) > 0 {
		sp.BornTimestamp = &timestamppb.Timestamp{Seconds: r.Int64N(1 << 33), Nanos: r.Int32N(1e9)}
	}
	if r.IntN(5) == 0 {
		sp.LiteTopic = maybe(r)
	}
	if r.IntN(10) == 0 {
		sp.MessageType = pb.MessageType_LITE
	}
	if r.IntN(10) == 0 {
		sp.DeliveryTimestamp = timestamppb.Now()
	}
	if r.IntN(10) == 0 {
		sp.OrphanedTransactionRecoveryDuration = durationpb.New(1)
	}
	m := &pb.Message{Topic: &pb.Resource{Name: text(r)}, Body: []byte(text(r)), SystemProperties: sp,
		UserProperties: map[string]string{}}
	for range r.IntN(4) {
		m.UserProperties[text(r)] = text(r)
	}
	return m
}

// The fast path agrees with the regular handler on random requests, and accepts a fair share of them.
func TestReadInPlace(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	read := 0
	requests := testenv.Size(4000, 20_000, 20_000)
	for range requests {
		b, err := proto.Marshal(&pb.SendMessageRequest{Messages: []*pb.Message{anyMessage(r)}})
		if err == nil && matchesHandler(t, b) {
			read++
		}
	}
	if read < requests/20 {
		t.Errorf("%d of %d were read in place", read, requests)
	}
	usual := normal("orders", "01BE0000", "a body")
	tag, group := "已付款", "order 7"
	usual.SystemProperties.Tag, usual.SystemProperties.MessageGroup = &tag, &group
	usual.SystemProperties.Keys, usual.UserProperties = []string{"k1", "钥匙"}, map[string]string{"color": "red", "": ""}
	delete(usual.UserProperties, "")
	b, err := proto.Marshal(&pb.SendMessageRequest{Messages: []*pb.Message{usual}})
	if err != nil || !matchesHandler(t, b) {
		t.Errorf("the fast path declined a typical message: %v", err)
	}
	sp := usual.SystemProperties
	sp.MessageGroup, sp.MessageType, sp.LiteTopic = nil, pb.MessageType_LITE, new("session-7")
	b, err = proto.Marshal(&pb.SendMessageRequest{Messages: []*pb.Message{usual}})
	if err != nil || !matchesHandler(t, b) {
		t.Errorf("the fast path declined a message of a lite topic: %v", err)
	}
}

// The fast path must agree with the regular handler on any input.
func FuzzSendRequest(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		b, err := proto.Marshal(&pb.SendMessageRequest{Messages: []*pb.Message{anyMessage(r)}})
		if err == nil {
			f.Add(b)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) { matchesHandler(t, b) })
}

// TestClean checks the function clean with every byte value, at every position within an 8-byte word.
func TestClean(t *testing.T) {
	for _, around := range []string{"                   ", "~~~~~~~~~~~~~~~~~~~", "order-订单-number-é"} {
		for at := range len(around) {
			for c := range 256 {
				text := []byte(around)
				text[at] = byte(c)
				if want := utf8.Valid(text) && !hasControl(string(text)); clean(text) != want {
					t.Fatalf("%q is clean: %t, expected %t", text, !want, want)
				}
			}
		}
	}
}
