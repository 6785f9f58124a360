package transport

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// withEcho returns o with a stream handler that echoes its input.
func withEcho(o Options) Options {
	o.Stream = func(_ uint64, c net.Conn) {
		if _, err := io.Copy(c, c); err == nil {
			_ = c.(interface{ CloseWrite() error }).CloseWrite()
		}
	}
	return o
}

func pair(t *testing.T, l limits, change func(*Options)) (from, to *node) {
	t.Helper()
	one, two := options(1), withEcho(options(2))
	if change != nil {
		change(&one)
		change(&two)
	}
	from, to = startNode(t, one, l), startNode(t, two, l)
	from.SetPeers(map[uint64]string{2: to.Addr()})
	to.SetPeers(map[uint64]string{1: from.Addr()})
	return from, to
}

func timeoutContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func checkEcho(t *testing.T, c net.Conn, bytes int64) {
	t.Helper()
	sent, got := sha256.New(), sha256.New()
	go func() {
		_, _ = io.CopyN(io.MultiWriter(c, sent), rand.Reader, bytes)
		_ = c.(interface{ CloseWrite() error }).CloseWrite()
	}()
	n, err := io.Copy(got, c)
	if err != nil || n != bytes || string(got.Sum(nil)) != string(sent.Sum(nil)) {
		t.Errorf("%d of %d bytes were echoed: %v", n, bytes, err)
	}
}

func TestStreamIsBidirectional(t *testing.T) {
	from, to := pair(t, shortTimeouts(), nil)
	c, err := from.Dial(timeoutContext(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	checkEcho(t, c, 5<<20)
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	testenv.Eventually(t, "the stream is no longer counted",
		func() bool { return from.Counts().Streams+to.Counts().Streams == 0 })
}

func TestStreamOverTLS(t *testing.T) {
	config := certificate(t)
	from, _ := pair(t, shortTimeouts(), func(o *Options) { o.TLS = config })
	c, err := from.Dial(timeoutContext(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	checkEcho(t, c, 1<<20)
}

// Streams are limited per node, and do not count toward the limit on raft connections.
func TestStreamsAreBounded(t *testing.T) {
	l := shortTimeouts()
	l.streams, l.conns = 4, 4
	from, to := pair(t, l, nil)
	testenv.Eventually(t, "the raft connections are up",
		func() bool { return from.status(t, 2).Connected && to.status(t, 1).Connected })
	var all []net.Conn
	for range l.streams {
		c, err := from.Dial(timeoutContext(t), 2)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	if _, err := from.Dial(timeoutContext(t), 2); err == nil || !strings.Contains(err.Error(), "limit is 4") {
		t.Errorf("a fifth stream: %v", err)
	}
	from.limits.streams = 10 // the accepting side enforces its own limit
	if _, err := from.Dial(timeoutContext(t), 2); err == nil || !strings.Contains(err.Error(), "too many streams") {
		t.Errorf("a fifth stream: %v", err)
	}
	if s := to.status(t, 1); !s.Connected || !from.status(t, 2).Inbound {
		t.Errorf("the raft connections were affected: %+v", s)
	}
	for _, c := range all {
		c.Close()
	}
	testenv.Eventually(t, "a new stream is accepted", func() bool {
		c, err := from.Dial(timeoutContext(t), 2)
		if err == nil {
			c.Close()
		}
		return err == nil
	})
}

func TestDialErrors(t *testing.T) {
	from, to := pair(t, shortTimeouts(), nil)
	if _, err := to.Dial(timeoutContext(t), 1); err == nil || !strings.Contains(err.Error(), "streams are not supported") {
		t.Errorf("to a node without a stream handler: %v", err)
	}
	if _, err := from.Dial(timeoutContext(t), 9); err == nil || !strings.Contains(err.Error(), "not a peer") {
		t.Errorf("to an unknown node: %v", err)
	}
	other := options(3)
	other.Key = []byte("wrong")
	stranger := startNode(t, other, shortTimeouts())
	stranger.SetPeers(map[uint64]string{2: to.Addr()})
	if _, err := stranger.Dial(timeoutContext(t), 2); err == nil || !strings.Contains(err.Error(), "cluster key") {
		t.Errorf("with another key: %v", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0") // accepts the connection but never responds
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	from.SetPeers(map[uint64]string{4: l.Addr().String()})
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if _, err := from.Dial(ctx, 4); err == nil || from.Counts().Streams != 0 {
		t.Errorf("to an unresponsive node: %v, %d streams", err, from.Counts().Streams)
	}
}

func TestIdleStreamTimesOut(t *testing.T) {
	t.Parallel()
	l := shortTimeouts()
	l.idle = time.Second
	from, to := pair(t, l, nil)
	c, err := from.Dial(timeoutContext(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	for range 40 { // traffic keeps it open for twice the idle timeout
		time.Sleep(50 * time.Millisecond)
		if _, err := c.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Error("a read from an idle stream succeeded")
	}
	c.Close()
	testenv.Eventually(t, "the other side closes the stream too", func() bool { return to.Counts().Streams == 0 })
}

// Closing a node ends its streams, at both ends.
func TestStreamsEndWithTheNode(t *testing.T) {
	from, to := pair(t, shortTimeouts(), nil)
	c, err := from.Dial(timeoutContext(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Error("the stream is still open")
	}
	if err := from.Close(); err != nil {
		t.Fatal(err)
	}
	c.Close()
	if n := from.Counts().Streams; n != 0 {
		t.Errorf("%d streams are left", n)
	}
}
