package wire

import "testing"

// The expected signature comes from org.apache.rocketmq.acl.common.AclSigner. Field values are
// signed in the order of their names.
func TestSignature(t *testing.T) {
	s := NewSigner([]byte("12345678"))
	for range 2 {
		got := s.Sign([]Field{{[]byte("b"), []byte("ket")}, {[]byte(SignatureField), []byte("x")},
			{[]byte("a"), []byte("Roc")}, {[]byte("n"), nil}}, []byte("MQ"))
		if string(got) != "IUc8rrO/0gDch8CjObLQsW2rsiA=" {
			t.Errorf("%s", got)
		}
	}
	old := &Frame{Version: 393,
		Fields: []Field{{[]byte("a"), []byte("RocketMQ")}, {[]byte(uniqueQuery), []byte("true")}}}
	if got := s.SignFrame(old); string(got) != "IUc8rrO/0gDch8CjObLQsW2rsiA=" {
		t.Errorf("of an old client: %s", got)
	}
	frame := &Frame{Version: 513,
		Fields: []Field{{[]byte("topic"), []byte("orders")}, {[]byte(AccessKeyField), []byte("ann")}},
		Body:   make([]byte, 1024)}
	if n := testing.AllocsPerRun(100, func() { s.SignFrame(frame) }); n > 0 {
		t.Errorf("%v allocations for each signature", n)
	}
}

func BenchmarkSignFrame(b *testing.B) {
	s := NewSigner([]byte("12345678"))
	frame := &Frame{Version: 513,
		Fields: []Field{{[]byte("topic"), []byte("orders")}, {[]byte(AccessKeyField), []byte("ann")}},
		Body:   make([]byte, 1024)}
	for b.Loop() {
		s.SignFrame(frame)
	}
}
