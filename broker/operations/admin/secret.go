package admin

import (
	"errors"
	"fmt"
	"net"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

// DoEncrypted is like Do for a request that contains a secret.
func DoEncrypted(addr string, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	c, err := ForSecrets(BrokerAt(addr, DefaultTimeout), "set remoting.tls to permissive there, or connect through a tunnel that starts on this machine")
	if err != nil {
		return nil, err
	}
	return DoWith(c, code, body, fields...)
}

// ForSecrets returns a client like c that may carry secrets. It uses TLS even if c has none, and accepts a port without TLS only on
// this machine. remedy is the next step if the port has none. The caller must close the result.
func ForSecrets(c rpc.Client, remedy string) (rpc.Client, error) {
	if c.TLS != nil {
		return c, nil
	}
	c.TLS = InsecureTLSConfig()
	err := c.Connect()
	op, isNetwork := errors.AsType[*net.OpError](err)
	switch unreachable := isNetwork && op.Op == "dial"; {
	case err == nil:
	case unreachable:
		return c, fmt.Errorf("connect to %s: %w", c.Addr, err)
	case hostport.IsLoopback(c.Addr):
		c.TLS = nil
	default:
		return c, fmt.Errorf("no secret was transferred, because %s does not accept TLS (%w); %s", c.Addr, err, remedy)
	}
	return c, nil
}
