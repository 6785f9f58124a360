package remoting

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Options of the front.
type Options struct {
	Cluster, Broker string
	Listen          string
	// VIP opens the port two below as well: RocketMQ's clients up to 4.5 and its dashboard dial it (vipChannelEnabled).
	VIP bool
	// Reserved lists configured addresses. The VIP port stays closed if it would take one of them.
	Reserved []string
	Log      *slog.Logger
	// BeforeWrite is called before an answer with messages goes out: what was delivered must be noted by then.
	BeforeWrite func()
	Answered    func(code, response int32, micros int64, held bool, n int)
	// Happened is told of changes of groups and connections.
	Happened func(journal.Event)
	// Refused is told of requests that were refused.
	Refused func(Refusal)
	// Leader gives the remoting address of the member that leads the broker group; not ok: nobody leads as far as this
	// one knows. It may be this member's own address, while it leads. It must not block. Nil in a group of one.
	Leader func() (addr string, ok bool)
	// Whole answers 30103 and 30104; nil: they are refused.
	Whole Cluster
	// Trail answers what 30120 asks of the trail; nil: there is none.
	Trail TrailCopies
	// TLS, TLSOnly and Nodes are rpc.Options'; Peers is for what this port asks of other nodes' ports, nil: without
	// TLS.
	TLS     *tls.Config
	TLSOnly bool
	Nodes   func(netip.Addr) bool
	Peers   *tls.Config
	// Guard decides who may ask what; nil: everybody everything.
	Guard *access.Guard
	// Users answers 3001 to 3010; nil: they are refused.
	Users Users
	// Alarms answers 30114; nil: it is refused.
	Alarms func(body []byte) ([]byte, *service.Error)
	// Signals responds to request 30121 of another node. It may be nil.
	Signals func(body []byte) ([]byte, *service.Error)
	// Recall is who was connected before the start; nil: not known.
	Recall *group.Recollection
}

// Refusal is a request that was refused. Topic and Group are empty where the request has none, or was not read so far.
type Refusal struct {
	Request                          int // code
	Client, Addr, Topic, Group, Text string
	Keys                             string // of a refused message, divided by blanks
}

// Server is the broker's port.
type Server struct {
	opts    Options
	svc     *service.Service
	clients *group.Registry
	rpc     *rpc.Server
	began   time.Time
	crashed bool        // the broker did before this start, and was alone: see resume
	stop    func()      // expiring
	ending  atomic.Bool // pulls get an error: see pulled
	relay   *relay      // nil in a group of one
	far     farClients
	lanes   atomic.Uint32
	changes chan struct{} // a token for each change of the cluster that is being made
	routes  chan struct{} // a token for each question to a name server

	warnings *limitlog.Log
}

// Limits.
const (
	expireEvery = 5 * time.Second
	routesMax   = 16 // questions to name servers at a time
	vipBelow    = 2  // the port's number less the VIP channel's (MixAll.brokerVIPChannel)
	changesMax  = 16 // changes of the cluster at a time: each has a goroutine that may wait for seconds
)

// Start opens the port.
func Start(svc *service.Service, o Options) (*Server, error) {
	s := &Server{opts: o, svc: svc, clients: group.New(), began: time.Now(), changes: make(chan struct{}, changesMax),
		routes: make(chan struct{}, routesMax), warnings: limitlog.New(o.Log, "")}
	s.clients.Happened = o.Happened
	if o.Recall != nil {
		s.clients.Recall(s.began.UnixMilli(), o.Recall)
		s.crashed = !o.Recall.Stopped && o.Leader == nil
	}
	svc.SetMembership(s.clients)
	svc.Transactions.SetAsker(s)
	if o.Leader != nil {
		s.relay = newRelay(o, svc.Leads, s.clients.Called)
	}
	var err error
	s.rpc, err = rpc.Listen(rpc.Options{
		Name: "broker", Listen: o.Listen, Also: vipOf(o), Handler: s, Log: o.Log, BeforeWrite: o.BeforeWrite,
		Answered: o.Answered, Ending: s.end, TLS: o.TLS, TLSOnly: o.TLSOnly, Nodes: o.Nodes,
	})
	if err != nil {
		if s.relay != nil {
			s.relay.close()
		}
		return nil, err
	}
	s.stop = rpc.Repeat(expireEvery, func(now time.Time) { s.clients.Expire(now.UnixMilli()) })
	return s, nil
}

// vipOf is the second address of a port; "": none.
func vipOf(o Options) string {
	host, number, _ := net.SplitHostPort(o.Listen)
	port, _ := strconv.Atoi(number)
	if !o.VIP || port <= vipBelow {
		return ""
	}
	vip := net.JoinHostPort(host, strconv.Itoa(port-vipBelow))
	if slices.ContainsFunc(o.Reserved, func(addr string) bool { return hostport.Overlap(vip, hostport.Listen(addr)) }) {
		o.Log.Info("VIP port not opened because another listener is configured for it", "address", vip)
		return ""
	}
	return vip
}

// Addr is where it listens.
func (s *Server) Addr() net.Addr { return s.rpc.Addr() }

// Stats are the port's counters.
func (s *Server) Stats() *rpc.Stats { return s.rpc.Stats() }

// Clients is who is connected.
func (s *Server) Clients() *group.Registry { return s.clients }

// Shutdown answers what was asked and closes. Of a service that is no longer used: pulls and pops are not held any
// more.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	s.ending.Store(true)
	return s.rpc.Shutdown(ctx)
}

// end answers what is held: Go's client waits for an answer for 30 s, also when the connection is gone.
func (s *Server) end() {
	s.clients.Quiet()
	if s.relay != nil {
		s.relay.close()
	}
	s.svc.EndPolls()
}

// Relay counts what was handed to the leader; nil in a group of one.
func (s *Server) Relay() *RelayStats {
	if s.relay == nil {
		return nil
	}
	return &s.relay.stats
}

// Open implements rpc.Handler.
func (s *Server) Open(c *rpc.Conn) {
	k := &conn{s: s, rpc: c, flush: c.Flush, client: service.NewClient(c.Addr, "remoting"),
		names: map[string]string{}, lane: int(s.lanes.Add(1) % lanes)}
	k.who, k.signed.From = k.client, c.Addr.Addr()
	c.Data = k
	s.clients.Connected(time.Now().UnixMilli(), k, group.Identity{Addr: c.Addr.String(), Protocol: "remoting"})
}

// Frame handles one frame; messages are gathered until Flush.
func (s *Server) Frame(c *rpc.Conn, f *wire.Frame) {
	k := c.Data.(*conn)
	if f.Response() {
		k.asks.answered(f)
		return
	}
	if f.Type == wire.Binary {
		f.Code = wire.Widen(f.Code)
	}
	if !k.admitted(f) {
		return
	}
	k.introduce(f)
	if s.relay != nil && k.handOver(f) {
		return
	}
	if f.Code != k.lastCode || k.last == nil {
		k.lastCode, k.last = f.Code, requests[f.Code]
	}
	r := k.last
	if r != nil && r.message != nil {
		r.message(k, f)
		return
	}
	k.call(r, f)
}

// call does a request that is not about sending or pulling messages; nil: there is none with its code.
func (c *conn) call(r *request, f *wire.Frame) {
	call := c.newCall(f)
	if r == nil {
		c.unserved(&call)
		return
	}
	c.submit() // what was sent before is stored before what is asked now
	c.frame = f
	r.do(c, &call, f)
	c.frame = nil
}

// Flush seals what one read brought.
func (s *Server) Flush(c *rpc.Conn) {
	k := c.Data.(*conn)
	k.submit()
	k.readAt = 0
}

// Close implements rpc.Handler.
func (s *Server) Close(c *rpc.Conn) {
	k := c.Data.(*conn)
	s.svc.CancelPulls(k.client)
	k.asks.end()
	k.guestsGone()
	if s.relay != nil {
		k.tellGone()
	}
	s.clients.Close(time.Now().UnixMilli(), k)
}
