package socket

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// Connections must not take the last file descriptors, because a log that cannot open its next segment stops for good. The kernel
// always assigns the lowest free number, so the number of a new connection shows how many are in use, and nothing has to be counted.
//
// The highest numbers below the process's limit are a reserve. Its first quarter is for connections from this machine and the other
// nodes, its second for the ports of Operators, and the rest is only for files and outgoing connections.
const (
	minReserve, maxReserve = 64, 4096
	reserveShare           = 8 // the reserve is 1/reserveShare of the limit
	// firstByteTimeout is how long a connection in the reserve may stay without sending anything.
	firstByteTimeout = 2 * time.Second
)

// An Audience is those for whom a port exists. Its value is how many quarters of the reserve they may use.
type Audience int

// The audiences.
const (
	Clients   Audience = iota
	neighbors          // clients on this machine or on another node's, such as the commands
	Operators          // the console and replication, which must keep working to report the shortage
)

// ErrNoDescriptors means that a connection was closed to keep the reserve.
var ErrNoDescriptors error = noDescriptors{}

type noDescriptors struct{}

func (noDescriptors) Error() string { return "turned away, because too few file descriptors are left" }

// Temporary makes a server of package http continue to accept connections.
func (noDescriptors) Temporary() bool { return true }

// ceiling returns the first descriptor that an audience must not use.
func ceiling(limit int, a Audience) int {
	reserve := min(max(limit/reserveShare, minReserve), maxReserve, limit/2)
	return limit - reserve + int(a)*reserve/4
}

// freeMargin is how many descriptors must be free. Otherwise any one that is closed would seem to end the shortage.
const freeMargin = 16

// OutOfDescriptors reports whether clients are being turned away, or will be after a few more connections.
func OutOfDescriptors() bool { return fewFreeBelow(ceiling(platform.DescriptorLimit(), Clients)) }

// Reserving returns a listener that closes the connections which would take a reserved descriptor, so that their clients try another
// node at once. Accept then returns ErrNoDescriptors. isNode, which may be nil, recognizes the other nodes; it is called only
// if the result depends on it.
func Reserving(l net.Listener, a Audience, isNode func(netip.Addr) bool) net.Listener {
	return &reserving{Listener: l, audience: a, isNode: isNode, limit: platform.DescriptorLimit}
}

type reserving struct {
	net.Listener
	audience Audience
	isNode   func(netip.Addr) bool
	limit    func() int // an operator may change it while the process runs
}

// Accept implements net.Listener.
func (l *reserving) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c, err
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c, nil // its first read reports that
	}
	fd, limit := 0, l.limit()
	_ = raw.Control(func(n uintptr) { fd = int(n) }) // it fails only after Close
	if fd < ceiling(limit, Clients) {
		return c, nil
	}
	if fd < ceiling(limit, l.audience) || fd < ceiling(limit, neighbors) && l.isNeighbor(tcp) {
		time.AfterFunc(firstByteTimeout, func() { hangUpIfSilent(tcp, raw) })
		return c, nil
	}
	c.Close()
	return nil, &net.OpError{Op: "accept", Net: "tcp", Source: c.RemoteAddr(), Addr: c.LocalAddr(), Err: ErrNoDescriptors}
}

func (l *reserving) isNeighbor(c *net.TCPConn) bool {
	remote, _ := c.RemoteAddr().(*net.TCPAddr)
	local, _ := c.LocalAddr().(*net.TCPAddr)
	from := remote.AddrPort().Addr().Unmap()
	return from.IsLoopback() || from == local.AddrPort().Addr().Unmap() || l.isNode != nil && l.isNode(from)
}

// hangUpIfSilent makes the reader of c see the end of the stream, if the peer has sent nothing. The reader then closes c.
func hangUpIfSilent(c *net.TCPConn, raw syscall.RawConn) {
	silent := false
	_ = raw.Control(func(fd uintptr) { silent = receivedNothing(fd) }) // it fails only after Close
	if silent {
		_ = c.CloseRead()
	}
}

// acceptPause keeps a listener from spinning on an error that lasts.
const acceptPause = 50 * time.Millisecond

// PauseAfter waits before Accept is called again after err. It does not if a connection was turned away, because more may be waiting.
func PauseAfter(err error) {
	if !errors.Is(err, ErrNoDescriptors) {
		time.Sleep(acceptPause)
	}
}
