package node

import (
	"context"
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// A Witness observes how a single node handles each message. Its methods are called concurrently. They must not block,
// or keep a slice or a pointer that they are given.
type Witness interface {
	Stored(message.View)
	Delivered(*service.Delivery)
	// Pulling and RetryDropped are as in service.Options.
	Pulling(group, topic string, queue int32, offset int64)
	RetryDropped(group string, v message.View)
	SendRejected(topic, keys, reason string)
	Event(*journal.Event)
	// ExpectDeadLetter is as in server.Options.
	ExpectDeadLetter(group, topic, tag, name string)
}

// witnessed adds the node's witness, if it has one, to the callbacks of a broker group.
func (n *node) witnessed(o service.Options) service.Options {
	if n.witness == nil {
		return o
	}
	recordDelivery, recordEvent := o.Delivered, o.OnEvent
	o.Applied, o.Pulling, o.RetryDropped = n.witness.Stored, n.witness.Pulling, n.witness.RetryDropped
	o.Delivered = func(d service.Delivery) {
		recordDelivery(d)
		n.witness.Delivered(&d)
	}
	o.OnEvent = func(e journal.Event) {
		recordEvent(e)
		n.witness.Event(&e)
	}
	return o
}

// A Handle lets the program that runs a node read its state.
type Handle struct{ n *node }

// Broker returns the node's topics, groups and messages.
func (h Handle) Broker() *view.Broker { return h.n.view }

// HadClients reports whether an application has ever asked for a route or connected to the broker. Contrail's own commands count only
// if they send or consume messages.
func (h Handle) HadClients() bool {
	return h.n.reach.SawAny() || h.n.groups.Meta().PortStats().HadClients.Load()
}

// Settle waits this long for connections to close. A process that has left the command's process group may keep its own open.
const (
	closeTimeout = time.Second
	closePoll    = 2 * time.Millisecond
)

// Settle returns once the witness knows of the last requests of the clients that have exited. They do not wait for one-way sends.
func (h Handle) Settle(ctx context.Context) error {
	if h.n.groups.Replicated() {
		return errors.New("other nodes of the cluster may have served the clients")
	}
	b := h.n.groups.Meta()
	for end := time.Now().Add(closeTimeout); b.PortStats().Clients.Load() > 0 && time.Now().Before(end); {
		time.Sleep(closePoll)
	}
	return b.Svc.Shard().Do(ctx, entry.KindOffsets, nil) // it changes nothing, and follows the queued sends into the log
}
