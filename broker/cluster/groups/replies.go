package groups

import (
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// forwardReplyTimeout is longer than a node waits for a client to accept a reply.
const forwardReplyTimeout = 4 * time.Second

// ForwardReply implements remoting.Options.ForwardReply. It asks one node at a time, so that a client that is connected to
// several gets the reply once.
func (s *Set) ForwardReply(fields []rpc.Field, body []byte) (found bool, err error) {
	meta := s.Meta()
	for _, p := range s.Others() {
		if !s.Net.Connected(p.ID) {
			continue
		}
		_, err := meta.Pool.Do(p.Brokers[meta.Name], forwardReplyTimeout, wire.ForwardReply, body, fields...)
		rejected, responded := errors.AsType[*admin.BrokerError](err)
		if err == nil || responded && rejected.Code == service.CodeSystemError {
			return true, err
		}
	}
	return false, nil
}
