package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Wrap returns c with a cheaper Read method. Connections other than *net.TCPConn are returned unchanged, and on
// Windows all are.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok || !hasRawCalls {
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

	mu  sync.Mutex // held during Read; guards the fields below
	buf []byte
	n   int
	err error
}

// Read behaves like net.TCPConn.Read, including its errors.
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
		return 0, c.opError(err)
	case c.err != nil:
		return 0, c.opError(os.NewSyscallError("read", c.err))
	case c.n == 0:
		return 0, io.EOF
	}
	return c.n, nil
}

// tryRead attempts a read. It returns false if the poller must wait for data.
func (c *conn) tryRead(fd uintptr) bool {
	for {
		c.n, c.err = read(fd, c.buf)
		if c.err != syscall.EINTR {
			return c.err != syscall.EAGAIN
		}
	}
}

func (c *conn) opError(err error) error {
	if raw, ok := errors.AsType[*net.OpError](err); ok {
		err = raw.Err
	}
	return &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// maxPieces is the maximum number of pieces that one TryWrite call writes.
const maxPieces = 16

// TryWrite writes as much of pieces as the socket accepts and returns the number of bytes written.
// Call it from within syscall.RawConn.Write. It never blocks and reports no errors; the caller
// writes the remainder normally.
func TryWrite(fd uintptr, pieces ...[]byte) int {
	return write(fd, pieces[:min(len(pieces), maxPieces)], false)
}

// TryWriteStart is like TryWrite, but signals that more data follows, so the kernel may delay
// sending until the next write.
func TryWriteStart(fd uintptr, pieces ...[]byte) int {
	return write(fd, pieces[:min(len(pieces), maxPieces)], true)
}
