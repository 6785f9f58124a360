package namesrv

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// Clients list the name servers of both sites, and the Java client fails to start if the one that it picks is closed. A standby's
// name server therefore forwards queries to the primary's.

const (
	forwardTimeout = time.Second // leaves time for a second attempt within the clients' 3 s
	forwardTries   = 2
	maxIdle        = 16 // connections to the primary that are kept between requests
)

// queries holds the requests that only read.
var queries = map[int32]bool{wire.RouteInfo: true, wire.ClusterInfo: true, wire.AllTopics: true, wire.TopicsByCluster: true,
	wire.SystemTopicsNameServer: true, wire.GetKV: true, wire.KVList: true}

type forwarder struct {
	idle chan *rpc.Client
	next atomic.Uint32 // selects the name server; it moves on after a failure
}

// forward responds to a query as the primary does. If none of its name servers responds, forward turns the client away.
func (s *Server) forward(c *rpc.Conn, call *rpc.Call, f *wire.Frame) {
	var fields []rpc.Field
	for _, name := range []string{"topic", "cluster", "namespace", "key"} {
		if value := f.String(name); value != "" {
			fields = append(fields, rpc.Field{Name: name, Value: value})
		}
	}
	if f.Code == wire.RouteInfo && willUseRoute(f) { // a starting name server holds this query, which times out and goes to the next
		fields = append(fields, rpc.Field{Name: wire.FieldToUse, Value: "true"})
	}
	for i, addrs := 0, s.opts.Primary(); i < forwardTries && len(addrs) > 0; i++ {
		turn := s.forwarder.next.Load()
		k := s.connect(addrs[turn%uint32(len(addrs))], i == 0)
		r, err := k.Do(f.Code, fields, nil)
		if err != nil {
			s.forwarder.next.CompareAndSwap(turn, turn+1)
			continue
		}
		var values []rpc.Field
		for _, field := range r.Fields {
			values = append(values, rpc.Field{Name: string(field.Name), Value: string(field.Value)})
		}
		call.Respond(int(r.Code), string(r.Remark), slices.Clone(r.Body), values...)
		select {
		case s.forwarder.idle <- k:
		default:
			k.Close()
		}
		return
	}
	turnAway(c, call, f, "this site is the standby, and cannot reach the primary")
}

// connect returns a client for addr. With reuse, it may be an idle one, whose connection may have been closed.
func (s *Server) connect(addr string, reuse bool) *rpc.Client {
	for reuse {
		select {
		case k := <-s.forwarder.idle:
			if k.Addr == addr {
				return k
			}
			k.Close()
		default:
			reuse = false
		}
	}
	return new(s.opts.Dial(addr, forwardTimeout))
}
