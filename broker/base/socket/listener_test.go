//go:build unix

package socket

import (
	"errors"
	"io"
	"net"
	"runtime"
	"testing"

	"github.com/contrailmq/contrail/broker/base/platform"
)

func TestCeilingsLeaveDescriptorsForFiles(t *testing.T) {
	for limit, want := range map[int][3]int{64: {32, 40, 48}, 300: {236, 252, 268}, 1024: {896, 928, 960}, 1 << 20: {1044480, 1045504, 1046528}} {
		if got := [3]int{ceiling(limit, Clients), ceiling(limit, neighbors), ceiling(limit, Operators)}; got != want {
			t.Errorf("limit %d: got %v, want %v", limit, got, want)
		}
	}
}

func TestFreeDescriptorsAreCounted(t *testing.T) {
	if !fewFreeBelow(freeMargin) || fewFreeBelow(ceiling(platform.DescriptorLimit(), Clients)) {
		t.Error("the standard streams take three of the first descriptors, and this test leaves most others free")
	}
}

// pending is a listener with one connection.
type pending struct {
	net.Listener
	conn net.Conn
}

func (p pending) Accept() (net.Conn, error) { return p.conn, nil }

// acceptIn connects to a port whose process has so low a limit that the connection is in the given quarter of the reserve.
func acceptIn(t *testing.T, quarter Audience, port Audience) (client, server net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); accepted.Close() })
	raw, _ := accepted.(*net.TCPConn).SyscallConn()
	limit := 0
	_ = raw.Control(func(fd uintptr) {
		for ceiling(limit+1, quarter) <= int(fd) {
			limit++
		}
	})
	server, err = (&reserving{Listener: pending{l, accepted}, audience: port, limit: func() int { return limit }}).Accept()
	return client, server, err
}

func TestReserveIsKeptByAudience(t *testing.T) {
	for _, c := range []struct {
		quarter, port Audience
		admitted      bool
	}{{Clients, Clients, true}, {neighbors, Clients, false}, {neighbors, Operators, true}, {Operators, Operators, false}} {
		client, _, err := acceptIn(t, c.quarter, c.port)
		if (err == nil) != c.admitted {
			t.Errorf("%+v: %v", c, err)
		}
		if err == nil {
			continue
		}
		temporary, _ := err.(interface{ Temporary() bool })
		if _, closed := client.Read(make([]byte, 1)); !errors.Is(err, ErrNoDescriptors) || !temporary.Temporary() || closed != io.EOF {
			t.Errorf("%+v: the server got %v, and the client %v", c, err, closed)
		}
	}
}

func TestOnlyASilentConnectionLosesItsPlaceInTheReserve(t *testing.T) {
	speaker, heard, _ := acceptIn(t, Clients, Clients)
	_, silent, _ := acceptIn(t, Clients, Clients)
	echo := func() error {
		_, _ = speaker.Write([]byte{1})
		_, err := heard.Read(make([]byte, 1))
		return err
	}
	if err := echo(); err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "linux" {
		if _, err := silent.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the silent connection: %v", err)
		}
	}
	if err := errors.Join(echo(), echo()); err != nil {
		t.Errorf("the other connection: %v", err)
	}
}
