package remoting

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
)

// maxStatusClients is the maximum number of clients that one consumerStatus request queries.
const maxStatusClients = 1000

// consumerStatus handles INVOKE_BROKER_TO_GET_CONSUMER_STATUS. It asks the group's clients for
// their offsets in a topic and merges the responses, leaving out clients that time out. Despite its
// name, clientAddr is a client ID; if it is empty, all clients are queried. Unlike RocketMQ's
// Broker2Client.getConsumeStatus, it queries the clients concurrently.
func consumerStatus(c *conn, call *rpc.Call, f *wire.Frame) {
	name, wanted := f.String("group"), f.String("clientAddr")
	members := c.s.clients.Members(name)
	if len(members) == 0 {
		c.relayOrReject(call, f, service.Reject(service.CodeSystemError,
			"No Any Consumer online in the consumer group: [%.255s]", name))
		return
	}
	members = slices.DeleteFunc(members, func(m group.Member) bool { return wanted != "" && m.ID.ClientID != wanted })
	if len(members) == 0 {
		call.OK(noStatus)
		return
	}
	if len(members) > maxStatusClients {
		c.reject(call, service.Reject(service.CodeInvalidParameter,
			"%d clients of group [%.255s] exceed the limit of %d per request: specify a client ID", len(members), name, maxStatusClients))
		return
	}
	g := &statuses{conn: c, call: *call, left: len(members), tables: make([][]byte, len(members)), members: members}
	fields := []rpc.Field{{Name: "topic", Value: f.String("topic")}, {Name: "group", Value: name}}
	c.rpc.AddPending(1)
	for i, m := range members {
		if to, ok := asRequestTarget(m.Conn); ok {
			to.request(wire.ClientConsumerStatus, fields, nil, statusTimeout, func(r *reply, _ *service.Error) { g.collect(i, r) })
		} else {
			g.collect(i, nil)
		}
	}
}

// noStatus is the response body if the requested client is not in the group.
var noStatus = []byte(`{"consumerTable":{},"messageQueueTable":{}}`)

// statuses collects the clients' responses to one consumerStatus request.
type statuses struct {
	conn    *conn
	call    rpc.Call
	members []group.Member
	mu      sync.Mutex
	left    int
	tables  [][]byte // parallel to members; nil if the client did not respond
}

func (g *statuses) collect(i int, r *reply) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r != nil && r.code == service.CodeSuccess {
		g.tables[i] = queueTable(r.body)
	}
	g.left--
	if g.left > 0 {
		return
	}
	body := []byte(`{"consumerTable":{`)
	first := true
	for i, table := range g.tables {
		id, err := json.Marshal(g.members[i].ID.ClientID)
		if table == nil || err != nil {
			continue
		}
		if !first {
			body = append(body, ',')
		}
		first = false
		body = append(append(append(body, id...), ':'), table...)
	}
	g.call.OK(append(body, `},"messageQueueTable":{}}`...))
	g.conn.rpc.AddPending(-1)
}

// queueTable extracts the messageQueueTable from a GetConsumerStatusBody. The table's keys are
// objects, which is not valid JSON, so it is copied without being parsed.
func queueTable(body []byte) []byte {
	const name = `"messageQueueTable":`
	at := bytes.Index(body, []byte(name))
	if at < 0 {
		return nil
	}
	rest := body[at+len(name):]
	if end := objectEnd(rest); end > 0 {
		return bytes.Clone(rest[:end])
	}
	return nil
}

// objectEnd returns the index just past the JSON object at the start of b, or 0 if the object is
// not closed.
func objectEnd(b []byte) int {
	depth, inString := 0, false
	for i := 0; i < len(b); i++ {
		switch {
		case inString && b[i] == '\\':
			i++
		case b[i] == '"':
			inString = !inString
		case inString:
		case b[i] == '{':
			depth++
		case b[i] == '}':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return 0
}
