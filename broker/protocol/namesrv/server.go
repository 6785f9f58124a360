package namesrv

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Response codes that the name server uses.
const (
	codeError        = 1
	codeNotSupported = 3
	codeNoPermission = 16
	codeTopicMissing = 17
	codeNotFound     = 22
)

// Options configures a Server.
type Options struct {
	// MissingRoutes, if not nil, returns why the routes are still incomplete after the start, or "". See awaitRoutes.
	MissingRoutes func() string
	// BeforeRoute, if not nil, is called with the topic before a client gets its route.
	BeforeRoute func(topic string)
	// OrderRisks, if not nil, returns those of the topics in which an ordered consumer could notice if keys moved to other queues.
	OrderRisks func(topics ...string) []inspect.OrderRisk

	Listen string
	Log    *slog.Logger
	Memory *memory.Limits // may be nil
	// AcceptBrokers allows brokers in other processes to register. Without a Guard they are not
	// authenticated, so enable it only on a trusted network.
	AcceptBrokers bool
	// OwnBroker, if set, reports whether an address is that of a broker in the name server's own cluster. Such a
	// broker may register even without AcceptBrokers.
	OwnBroker func(addr string) bool
	// Local, if set, is a broker whose address in a response is on the interface through which the request came.
	Local        *LocalBroker
	Reach        *reach.Tracker   // records the routes that clients are given; may be nil
	TopicMissing missing.Hook     // may be nil
	Guide        *wrongport.Guide // responds to clients that need another port; may be nil
	// TLS, TLSOnly and Nodes are passed to rpc.Options.
	TLS     *tls.Config
	TLSOnly bool
	Nodes   func(netip.Addr) bool
	// Guard authenticates and authorizes requests. If it is nil, everything is allowed.
	Guard      *access.Guard
	Cluster    string // cluster name for permission checks
	OnResponse func(code, response int32, micros int64, held bool, n int)
	// Audit, if set, records changes and denials in the audit log.
	Audit func(audit.Record)
	// Primary is set at a standby site. It returns the name servers that queries are forwarded to, through the clients of Dial.
	Primary func() []string
	Dial    func(addr string, timeout time.Duration) rpc.Client
}

// A Server is a name server that listens on a port.
type Server struct {
	opts      Options
	table     *Table
	rpc       *rpc.Server
	forwarder forwarder
	stop      func() // stops the expiry of silent replicas
}

const expireInterval = 5 * time.Second

// Start opens the port and serves requests until Shutdown.
func Start(o Options) (*Server, error) {
	s := &Server{opts: o, table: NewTable(), forwarder: forwarder{idle: make(chan *rpc.Client, maxIdle)}}
	var err error
	s.rpc, err = rpc.Listen(rpc.Options{Name: "name server", Listen: o.Listen, Handler: s, Log: o.Log,
		OnResponse: o.OnResponse, TLS: o.TLS, TLSOnly: o.TLSOnly, Nodes: o.Nodes, Memory: o.Memory,
		Misdirected: o.Guide.Answerer(wrongport.NameServer)})
	if err != nil {
		return nil, err
	}
	s.stop = rpc.Repeat(expireInterval, s.expire)
	return s, nil
}

// expire removes replicas that have been silent for too long, and closes their connections as
// RocketMQ does. A broker that is still alive reconnects.
func (s *Server) expire(now time.Time) {
	for _, owner := range s.table.Expire(now.UnixMilli()) {
		if c, ok := owner.(*rpc.Conn); ok {
			c.End()
		}
	}
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.rpc.Addr() }

// Stats returns the port's counters.
func (s *Server) Stats() *rpc.Stats { return s.rpc.Stats() }

// Shutdown responds to the requests in flight and closes the port.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	err := s.rpc.Shutdown(ctx)
	for {
		select {
		case k := <-s.forwarder.idle:
			k.Close()
		default:
			return err
		}
	}
}

// Register registers a broker that runs in this process. It does not expire, and stays until Unregister.
func (s *Server) Register(m Member, topics []catalog.Topic) error {
	return s.table.Register(time.Now().UnixMilli(), m, topics, nil)
}

// Topics applies changes to the topics of a registered broker.
func (s *Server) Topics(m Member, changed []catalog.Topic) error { return s.table.Topics(m, changed) }

// Unregister removes a replica.
func (s *Server) Unregister(m Member) { s.table.Unregister(m) }

// Routes reports whether the route of a topic includes a broker group.
func (s *Server) Routes(topic, broker string) bool {
	r, _ := s.table.Route(topic)
	return slices.ContainsFunc(r.Brokers, func(b BrokerData) bool { return b.Broker == broker })
}

// HasTopic reports whether a topic has a route.
func (s *Server) HasTopic(topic string) bool {
	_, ok := s.table.Route(topic)
	return ok
}

// TopicNames returns the sorted names of the topics that have a route.
func (s *Server) TopicNames() []string { return s.table.AllTopics("") }

// Open implements rpc.Handler.
func (s *Server) Open(c *rpc.Conn) {
	c.Data = &Session{Signed: access.Signed{From: c.Addr.Addr()}, Address: s.opts.Local.addressFor(c)}
	s.opts.Local.count(c, 1)
}

func (s *Server) Flush(*rpc.Conn) {}

// Close implements rpc.Handler. It removes the replicas that registered over the connection.
func (s *Server) Close(c *rpc.Conn) {
	s.opts.Local.count(c, -1)
	s.table.Disconnected(c)
}

// Frame implements rpc.Handler. It serves one request.
func (s *Server) Frame(c *rpc.Conn, f *wire.Frame) {
	if f.Response() {
		return
	}
	call := c.Call(f)
	refusal := sessionOf(c).turnedAway
	if refusal == "" {
		refusal = s.awaitRoutes(f)
	}
	if refusal != "" {
		turnAway(c, &call, f, refusal)
		return
	}
	if wrongport.IsForBroker(f.Code) {
		call.Fail(codeNotSupported, "request type %d not supported: %s", f.Code,
			s.opts.Guide.Redirect(c.Addr.String(), wrongport.NameServer, wrongport.Broker))
		return
	}
	if !s.authorize(c, &call, f) {
		return
	}
	r := requests[f.Code]
	if r == nil {
		call.Fail(codeNotSupported, " request type %d not supported", f.Code)
		return
	}
	if s.opts.Primary != nil && queries[f.Code] {
		s.forward(c, &call, f)
		return
	}
	s.watch(c, &call, f)
	r.do(s, &call, f)
}
