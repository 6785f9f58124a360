package wire

import (
	"bytes"
	"testing"
)

var region = Fix("MSG_REGION", "DefaultRegion", "TRACE_ON", "true")

const someID = "7F00000100002A9F00000000000F4240"

func written(dst []byte, s *Sent) []byte {
	w := Response(dst, s.Type, s.Opaque, 0, "")
	w.Bytes("msgId", s.MsgID)
	w.Int("queueId", int64(s.QueueID))
	w.Int("queueOffset", s.QueueOffset)
	w.Bytes("transactionId", s.TransactionID)
	w.Fixed(&region)
	return w.End(0)
}

func FuzzSentMatchesWriter(f *testing.F) {
	f.Add(int32(0), int32(0), int64(0), []byte("k"), false)
	f.Add(int32(-1), int32(-7), int64(1<<63-1), []byte(someID), true)
	f.Add(int32(1<<31-1), int32(1023), int64(1000), []byte("a \"key\"\\ \x01\xff 键"), false)
	f.Add(int32(77), int32(10), int64(99), bytes.Repeat([]byte("long"), 8000), true)
	f.Fuzz(func(t *testing.T, opaque, queue int32, offset int64, key []byte, ipv6 bool) {
		s := Sent{Opaque: opaque, MsgID: []byte(someID), QueueID: queue, QueueOffset: offset, TransactionID: key}
		if ipv6 {
			s.MsgID = append(s.MsgID, someID[:24]...)
		}
		for _, s.Type = range []uint8{JSON, Binary} {
			got, want := s.Append([]byte("before"), &region), written([]byte("before"), &s)
			if !bytes.Equal(got, want) {
				t.Errorf("got\n%q, want\n%q", got, want)
			}
		}
	})
}

func BenchmarkSent(b *testing.B) {
	for name, typ := range map[string]uint8{"json": JSON, "binary": Binary} {
		s, out := Sent{typ, 123_456, []byte(someID), 3, 1_234_567, []byte(someID)}, []byte(nil)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				out = s.Append(out[:0], &region)
			}
		})
		b.Run(name+"-writer", func(b *testing.B) {
			for b.Loop() {
				out = written(out[:0], &s)
			}
		})
	}
}
