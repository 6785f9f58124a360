package remoting

import (
	"cmp"
	"net/netip"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// RocketMQ's tools take a message for consumed only if its store host is the address that the name server gives them for the broker
// group's leader (org.apache.rocketmq.tools.admin.DefaultMQAdminExtImpl.consumed). The stored address may be that of an earlier
// leader, of another interface, or of the internal network. Tools therefore get messages with the address that they know.

// storeHostFor returns the store host for the messages in the response to f, or the zero value if they keep their own.
func (c *conn) storeHostFor(f *wire.Frame) netip.AddrPort {
	browses := (f.Code == wire.PullMessage || f.Code == wire.LitePull) && string(f.Get("consumerGroup")) == service.ToolsGroup
	if !browses && f.Code != wire.QueryMessage && f.Code != wire.ViewMessage || f.FromContrail() {
		return netip.AddrPort{}
	}
	return c.s.resolver.AddrPort(c.listedAddress(f))
}

// listedAddress returns the address of this replica in the name server's response to the sender of f, or "" if it is unknown.
func (c *conn) listedAddress(f *wire.Frame) string {
	if c.gateway != nil {
		shared, own := c.gateway.opts.Addresses(c.rpc.Data.(*gatewayConn).local, c.s.opts.Broker)
		return cmp.Or(own, shared)
	}
	if addr := c.s.opts.Local.AddressFor(c.rpc, f.Code == wire.ViewMessage); addr != "" {
		return addr
	}
	if c.s.opts.Address == nil {
		return ""
	}
	return c.s.opts.Address.Advertised()
}

// withStoreHost gives messages the result of storeHostFor.
func withStoreHost(messages []byte, host netip.AddrPort) []byte {
	if !host.IsValid() {
		return messages
	}
	return message.WithStoreHost(messages, host)
}

// decodable returns messages in a form that RocketMQ's clients can decode.
func decodable(messages []byte) []byte {
	if shortened := message.Decodable(messages); shortened != nil {
		return shortened
	}
	return messages
}

// found returns the body of the response to a query for messages. Contrail's own programs get them as they are stored.
func (c *conn) found(f *wire.Frame, messages []byte) []byte {
	if f.FromContrail() {
		return messages
	}
	return withStoreHost(decodable(messages), c.storeHostFor(f))
}
