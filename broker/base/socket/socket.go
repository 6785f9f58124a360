package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Wrap gives c with a cheaper Read. Anything but a TCP connection is returned as it is.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	w := &conn{TCPConn: tcp, raw: raw}
	w.try = w.tryRead
	return w
}

type conn struct {
	*net.TCPConn
	raw syscall.RawConn
	try func(fd uintptr) bool // tryRead, bound once so that a read allocates nothing

	mu  sync.Mutex // held during a Read, whose argument and results follow
	buf []byte
	n   int
	err error
}

// Read has the results and errors of net.TCPConn's.
func (c *conn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return c.TCPConn.Read(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = b
	err := c.raw.Read(c.try)
	c.buf = nil
	switch {
	case err != nil:
		return 0, c.failed(err)
	case c.err != nil:
		return 0, c.failed(os.NewSyscallError("read", c.err))
	case c.n == 0:
		return 0, io.EOF
	}
	return c.n, nil
}

// tryRead is false when the poller must wait for bytes.
func (c *conn) tryRead(fd uintptr) bool {
	for {
		c.n, c.err = read(fd, c.buf)
		if c.err != syscall.EINTR {
			return c.err != syscall.EAGAIN
		}
	}
}

func (c *conn) failed(err error) error {
	if raw, ok := errors.AsType[*net.OpError](err); ok {
		err = raw.Err
	}
	return &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// piecesMax is how many pieces one TryWrite looks at.
const piecesMax = 16

// TryWrite writes the start of pieces to a socket, and gives the bytes written. Call it within syscall.RawConn.Write.
// It never waits and reports no error: the ordinary write of the rest does both.
func TryWrite(fd uintptr, pieces ...[]byte) int {
	return write(fd, pieces[:min(len(pieces), piecesMax)], false)
}

// TryWriteStart is TryWrite for bytes that the caller's next write continues: the kernel may hold them back until then.
func TryWriteStart(fd uintptr, pieces ...[]byte) int {
	return write(fd, pieces[:min(len(pieces), piecesMax)], true)
}
