package grpcapi

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/state/message"
)

// The CRC that is computed while reading a body is reused for its digest. Each message must get its
// own: across queues, after filtered messages, and on redelivery.
func TestBodyDigests(t *testing.T) {
	const messages = 90
	b := start(t, func(o *Options) { o.Consuming = Consuming{time.Millisecond, time.Hour, 20 * time.Second, 32} })
	rng := rand.New(rand.NewPCG(1, 2))
	tags, want := []string{"Aa", "BB", "c"}, map[string]int{} // the first two have the same hash
	for i := range messages {
		m := normal("orders", fmt.Sprint("ID", i), strings.Repeat("x", rng.IntN(200))+fmt.Sprint(i))
		tag := tags[rng.IntN(len(tags))]
		m.SystemProperties.Tag = proto.String(tag)
		want[tag]++
		b.send(m)
	}
	for group, c := range map[string]struct {
		kind       pb.FilterType
		expression string
		invisible  time.Duration
		messages   int
	}{
		"all":   {pb.FilterType_TAG, "*", time.Hour, messages},
		"tag":   {pb.FilterType_TAG, "Aa||c", time.Hour, want["Aa"] + want["c"]},
		"sql":   {pb.FilterType_SQL, "TAGS = 'BB'", time.Hour, want["BB"]},
		"again": {pb.FilterType_TAG, "*", 10 * time.Millisecond, 2 * messages},
	} {
		for n := 0; n < c.messages; {
			got, st := b.receive(group, group, "orders", func(r *pb.ReceiveMessageRequest) {
				r.FilterExpression = &pb.FilterExpression{Type: c.kind, Expression: c.expression}
				r.InvisibleDuration = durationpb.New(c.invisible)
			})
			if len(got) == 0 {
				t.Fatalf("%s has %d of %d messages: %v", group, n, c.messages, st)
			}
			n += len(got)
			for _, m := range got {
				sum := fmt.Sprintf("%X", crc32.ChecksumIEEE(m.GetBody()))
				if d := m.GetSystemProperties().GetBodyDigest(); d.GetChecksum() != sum {
					t.Errorf("%s gets %s with %v, expected %s", group, m.GetSystemProperties().GetMessageId(), d, sum)
				}
			}
		}
	}
}

// The stored CRC covers the compressed body, so a decompressed body needs a new one.
func TestDecompressedBodyDigest(t *testing.T) {
	v := stored("orders", zipped(t, "foobar"), message.FlagCompressed)
	sum, _ := v.CheckBody()
	var e encoder
	head, body := e.message(nil, v, &delivered{crc32: true, sum: sum, sumKnown: true})
	m := &pb.Message{}
	err := proto.Unmarshal(append(head, body...), m)
	if got := m.GetSystemProperties().GetBodyDigest().GetChecksum(); err != nil || got != "9EF61F95" {
		t.Errorf("%q has the sum %s: %v", m.GetBody(), got, err)
	}
}

func TestHexDigits(t *testing.T) {
	for _, sum := range []uint32{0, 9, 0xA, 0x10, 0x01234567, 0x89ABCDEF, 0xFFFFFFFF, 0x0F00000A} {
		sp := &pb.SystemProperties{}
		err := proto.Unmarshal(appendCRC(nil, sum), sp)
		if got, want := sp.GetBodyDigest().GetChecksum(), fmt.Sprintf("%X", sum); err != nil || got != want {
			t.Errorf("%q, %v, expected %s", got, err, want)
		}
	}
}
