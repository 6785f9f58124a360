package group

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

const (
	maxEnumBytes       = 64      // length of a heartbeat's enum values; RocketMQ's have up to 30 bytes
	maxExpressionBytes = 1 << 10 // length of an expression in client details
)

// Client returns the details of the connection with the given client ID and address. If addr is
// empty, it picks the connection with the latest heartbeat.
func (r *Registry) Client(id, addr string) (inspect.ClientDetail, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var at Conn
	var newest *client
	for c, cl := range r.conns {
		if cl.id.ClientID == id && (addr == "" || cl.id.Addr == addr) && (newest == nil || cl.beat > newest.beat) {
			at, newest = c, cl
		}
	}
	if newest == nil {
		return inspect.ClientDetail{}, false
	}
	return inspect.ClientDetail{Client: newest.inspect(), Consumes: r.consumesLocked(at, newest),
		Settings: newest.id.Settings}, true
}

func (r *Registry) consumesLocked(c Conn, cl *client) []inspect.Consuming {
	out := make([]inspect.Consuming, 0, len(cl.consumers))
	for name := range cl.consumers {
		if g := r.groups[name]; g != nil && g.members[c] != nil {
			m := g.members[c]
			out = append(out, inspect.Consuming{Group: name, ConsumeType: m.consumeType, Model: m.model,
				FromWhere: m.fromWhere, Subscriptions: shortened(list(m.subs))})
		}
	}
	slices.SortFunc(out, func(a, b inspect.Consuming) int { return strings.Compare(a.Group, b.Group) })
	return out
}

func shortened(all []inspect.Subscription) []inspect.Subscription {
	for i := range all {
		all[i].Expression = inspect.Cut(all[i].Expression, maxExpressionBytes)
	}
	return all
}
