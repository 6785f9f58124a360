package grpcapi

import (
	"net/netip"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2/hpack"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
)

// direct answers most sends, receives and acknowledgements of a connection without a goroutine for each. The calls of
// one read are one batch for the service, and one write answers them. The Server's regular handlers answer the rest:
// other types of messages, mistakes, a client that calls for the first time or lacks a permission, a broker group that
// this node does not lead. The fields above mu belong to the connection's reader.
type direct struct {
	s           *Server
	conn        *h2.Conn
	addr        netip.Addr // the peer's
	sendRequest sendRequest
	header      service.SendHeader
	members     []*Member // as of this read; nil: not asked for yet
	began       time.Time // likewise
	routes      map[string]*topicRoute
	callers     map[callerKey]*caller
	last        *caller
	sendBatches []*sendBatch  // of this read
	pairs       map[pair]bool // names of topics and groups that were looked at
	grouped     bool          // another node may have to answer
	receipts    receipts
	asked       map[string]*pb.ReceiveMessageRequest // by their bytes without the attempt's id
	flushAcks   func()                               // answerAcks, bound once

	mu    sync.Mutex
	acked []*ackCall // recorded, and not answered yet
}

// pair is the topic and the consumer group of an acknowledgement.
type pair struct{ topic, group string }

// callerKey is what a client says of itself, and its user.
type callerKey struct{ user, id, language, version string }

// caller is a client on this connection.
type caller struct {
	callerKey
	*client
	handles map[*Member]*service.Client
}

const (
	callersMax = 64 // of a connection that are cached
	sendPath   = "/apache.rocketmq.v2.MessagingService/SendMessage"
	ackPath    = "/apache.rocketmq.v2.MessagingService/AckMessage"

	receivePath = "/apache.rocketmq.v2.MessagingService/ReceiveMessage"
)

func (s *Server) direct(c *h2.Conn) h2.Direct {
	at, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	d := &direct{s: s, conn: c, addr: at.Addr().Unmap(), routes: map[string]*topicRoute{},
		callers: map[callerKey]*caller{},
		pairs:   map[pair]bool{}, grouped: len(s.others()) > 0,
		asked: map[string]*pb.ReceiveMessageRequest{}}
	d.flushAcks = d.answerAcks
	return d
}

// Call implements h2.Direct.
func (d *direct) Call(r *h2.Request) bool {
	if d.members == nil {
		d.members, d.began = d.s.o.Members(), time.Now()
	}
	switch r.Path {
	case sendPath:
		return d.send(r)
	case ackPath:
		return d.ack(r)
	case receivePath:
		return d.receive(r)
	}
	return false
}

// caller finds the client of a call, and checks its permissions; nil: the regular handler is to look at it.
func (d *direct) caller(fields []hpack.HeaderField, needs []access.Need) *caller {
	var k callerKey
	var signed, dateTime string
	for i := len(fields) - 1; i >= 0; i-- { // the first of several counts
		switch f := &fields[i]; f.Name {
		case clientIDKey:
			k.id = f.Value
		case languageKey:
			k.language = f.Value
		case versionKey:
			k.version = f.Value
		case authorizationKey:
			signed = f.Value
		case dateTimeKey:
			dateTime = f.Value
		case relayedKey:
			return nil
		}
	}
	if d.s.o.Guard.On() {
		as := d.account(signed, dateTime, needs)
		if as == nil {
			return nil
		}
		k.user = as.Name
	}
	c := d.last
	if c == nil || c.callerKey != k || c.gone.Load() {
		c = d.known(k)
	}
	if c != nil {
		d.last = c
		c.seen.Store(d.began.UnixMilli())
	}
	return c
}

// consumer finds who calls for a consumer group; nil: as caller.
func (d *direct) consumer(r *h2.Request, p pair) *caller {
	var needs []access.Need
	if d.s.o.Guard.On() {
		needs = []access.Need{access.OfGroup([]byte(p.group), access.Sub), access.OfTopic([]byte(p.topic), access.Sub)}
	}
	return d.caller(r.Fields(), needs)
}

// account is the user that signed a call; nil: nobody did, or a permission is missing.
func (d *direct) account(signed, dateTime string, needs []access.Need) *access.Account {
	a, _ := parseAuthorization(signed)
	as, refusal := d.s.o.Guard.WhoCalls(d.began, a.accessKey, a.signature, dateTime)
	if refusal != nil {
		return nil
	}
	for i := range needs {
		if as.May(&needs[i], d.addr) != nil {
			return nil
		}
	}
	return as
}

// known is a client that has called before.
func (d *direct) known(k callerKey) *caller {
	if c := d.callers[k]; c != nil && !c.gone.Load() {
		return c
	}
	d.s.clients.mu.Lock()
	known := d.s.clients.by[clientKey{k.user, k.id}]
	d.s.clients.mu.Unlock()
	if known == nil {
		return nil
	}
	if len(d.callers) >= callersMax {
		clear(d.callers)
	}
	c := &caller{callerKey: k, client: known, handles: map[*Member]*service.Client{}}
	d.callers[k] = c
	return c
}

func (c *caller) handle(m *Member) *service.Client {
	h := c.handles[m]
	if h == nil {
		h = service.NewClient(c.addr, "grpc")
		h.SetIdentity(service.Identity{ClientID: c.client.id, Language: c.client.language, Version: c.client.version})
		c.handles[m] = h
	}
	return h
}

// Flush implements h2.Direct.
func (d *direct) Flush() {
	for i, l := range d.sendBatches {
		d.sendBatches[i] = nil
		l.batch.Submit(l.stored)
	}
	d.sendBatches, d.members = d.sendBatches[:0], nil
}

// sentCounted and counted tell the metrics of a call that no interceptor saw.
func (s *Server) sentCounted(code int32, took time.Duration) {
	if s.o.Sent != nil {
		s.o.Sent(code, took.Microseconds())
	}
	s.counted(sendPath, took)
}

func (s *Server) counted(path string, took time.Duration) {
	if s.meters != nil {
		s.meters.took(path, took)
	}
}
