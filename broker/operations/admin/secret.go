package admin

import (
	"errors"
	"fmt"
	"net"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

// DoEncrypted is like Do for a request that contains a secret. It uses TLS even if this process's identity has none, and
// accepts a port without TLS only on this machine.
func DoEncrypted(addr string, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	c := BrokerAt(addr, DefaultTimeout)
	if c.TLS != nil {
		return DoWith(c, code, body, fields...)
	}
	c.TLS = InsecureTLSConfig()
	err := c.Connect()
	op, isNetwork := errors.AsType[*net.OpError](err)
	switch unreachable := isNetwork && op.Op == "dial"; {
	case err == nil:
	case unreachable:
		return nil, fmt.Errorf("request %d to %s: %w", code, addr, err)
	case hostport.IsLoopback(addr):
		c.TLS = nil
	default:
		return nil, fmt.Errorf("the secret was not sent, because %s does not accept TLS (%w); set remoting.tls to permissive there, "+
			"or connect through a tunnel that starts on this machine", addr, err)
	}
	return DoWith(c, code, body, fields...)
}
