//go:build unix

package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pair returns a wrapped connection and its peer.
func pair(t *testing.T) (net.Conn, *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	t.Cleanup(func() { peer.Close() })
	c, err := l.Accept()
	must(t, err)
	t.Cleanup(func() { c.Close() })
	must(t, c.SetDeadline(time.Now().Add(time.Minute)))
	return Wrap(c), peer.(*net.TCPConn)
}

func TestTryWriteUntilFull(t *testing.T) {
	c, peer := pair(t)
	raw, err := peer.SyscallConn()
	must(t, err)
	random := rand.NewChaCha8([32]byte{1})
	var sent []byte
	for n := 1; n > 0; {
		pieces := [][]byte{nil}
		for range 1 + random.Uint64()%(2*maxPieces) {
			p := make([]byte, 1+random.Uint64()%5000)
			_, _ = random.Read(p)
			pieces = append(pieces, p)
		}
		must(t, raw.Write(func(fd uintptr) bool {
			n = TryWrite(fd, pieces...)
			return true
		}))
		sent = append(sent, slices.Concat(pieces...)[:n]...)
	}
	must(t, peer.Close())
	got, err := io.ReadAll(c)
	if err != nil || len(sent) == 0 || !bytes.Equal(got, sent) {
		t.Fatalf("the %d bytes received differ from the %d sent; error: %v", len(got), len(sent), err)
	}
}

func TestReadErrorsMatchPackageNet(t *testing.T) {
	for want, end := range map[error]func(c net.Conn, peer *net.TCPConn){
		net.ErrClosed:          func(c net.Conn, _ *net.TCPConn) { c.Close() },
		os.ErrDeadlineExceeded: func(c net.Conn, _ *net.TCPConn) { _ = c.SetReadDeadline(time.Now()) },
		syscall.ECONNRESET: func(_ net.Conn, peer *net.TCPConn) {
			_ = peer.SetLinger(0)
			peer.Close()
		},
	} {
		c, peer := pair(t)
		go end(c, peer)
		n, err := c.Read(make([]byte, 1))
		if n != 0 || !errors.Is(err, want) || !strings.HasPrefix(err.Error(), "read tcp 127.0.0.1:") ||
			os.IsTimeout(err) != (want == os.ErrDeadlineExceeded) {
			t.Errorf("Read = %d, %v, want %v", n, err, want)
		}
	}
}

func TestEmptyReadIsNotEOF(t *testing.T) {
	c, _ := pair(t)
	_, err := c.Read(nil)
	must(t, err)
}
