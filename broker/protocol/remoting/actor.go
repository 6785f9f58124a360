package remoting

import (
	"cmp"
	"context"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// userName returns the user to record as the author of a change, or "" if there is none. Normally
// that is the authenticated user. The request's "by" field is trusted only without one: when access
// control is off, or when a node has signed the request on behalf of a console user.
func (c *conn) userName(f *wire.Frame) string {
	if c.user != nil {
		return c.user.Name
	}
	return inspect.Cut(f.String("by"), maxNameBytes)
}

// actor returns the user's name, or else the client's address.
func (c *conn) actor(f *wire.Frame) string { return cmp.Or(c.userName(f), c.origin.AddrText()) }

// changeContext returns the context for a change to topics or groups. It expires after changeTimeout and carries
// c.actor(f), so that the change's events record who made it.
func (c *conn) changeContext(f *wire.Frame) (context.Context, context.CancelFunc) {
	return context.WithTimeout(service.WithActor(context.Background(), c.actor(f)), changeTimeout)
}

// audit records an event with the given code and fields that names the user who requested a change. It is for changes
// whose own events do not name a user. It does nothing if user is "".
func (c *conn) audit(user, topic, code string, fields ...any) {
	if user != "" {
		c.s.svc.Record(journal.NewEvent(code, append(fields, "by", user)...).About(topic, ""))
	}
}
