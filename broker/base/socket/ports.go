package socket

import (
	"net"
	"sync/atomic"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// lackedAddress is set after a dial has found no local address. Ports belong to the whole process, and so does this.
var lackedAddress atomic.Bool

// NoteDial records the result of an outgoing connection for OutOfPorts.
func NoteDial(err error) {
	if platform.Is(err, syscall.EADDRNOTAVAIL) {
		lackedAddress.Store(true)
	}
}

// OutOfPorts reports whether a connection has failed for lack of an ephemeral port, and none has been freed since. Neither sign
// suffices alone: a dial fails in the same way without IPv6, and a port that is in use can still connect to other addresses.
func OutOfPorts() bool {
	if !lackedAddress.Load() {
		return false
	}
	l, err := net.Listen("tcp", ":0")
	if err == nil {
		l.Close()
		lackedAddress.Store(false)
	}
	return platform.Is(err, syscall.EADDRINUSE)
}
