package grpcapi

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2/hpack"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
)

// direct is the fast path of one connection. It serves most sends, receives and acks without a
// goroutine per call. The sends from one socket read become one batch per broker group, whose
// responses are written together.
//
// Everything unusual falls back to the Server's regular handlers: other message types, invalid requests, a
// client's first call, missing permissions, forwarded receives, and receives and acks for broker groups that this
// node does not lead.
//
// The fields above mu belong to the connection's read goroutine.
type direct struct {
	s            *Server
	conn         *h2.Conn
	addr         netip.Addr // remote address
	sendRequest  sendRequest
	header       service.SendHeader
	members      []*Member // cached for the current read; nil until first used
	readAt       time.Time // time of the current read, set together with members
	throttled    bool      // whether Throttle has been called for the current read
	routes       map[string]*topicRoute
	callers      map[callerKey]*caller
	pruneAt      int // size of callers at which departed clients are removed from it
	last         *caller
	relayedFor   string              // the broker group that the current call was forwarded for, if any; set by caller
	sendBatches  []*sendBatch        // batches of the current read
	forwards     []*forward          // requests to other nodes from the current read
	validNames   map[topicGroup]bool // topic and group names that have been validated
	clustered    bool                // whether there are other nodes to forward to
	receipts     receipts
	receiveCache map[string]*pb.ReceiveMessageRequest // decoded receives, by their encoding without attempt_id
	flushAcks    func()                               // respondAcks, bound once to avoid allocations

	mu    sync.Mutex
	acked []*ackCall // committed acks whose responses have not been written
}

// topicGroup is a topic name and a consumer group name.
type topicGroup struct{ topic, group string }

// callerKey identifies a client by its metadata and its authenticated user.
type callerKey struct{ user, id, language, version string }

// A caller is a client as cached by one connection, with its service handles.
type caller struct {
	callerKey
	*client
	handles map[*Member]*service.Client
}

const (
	maxCachedCallers  = 64 // cached clients per connection, unless it comes from another node
	largeRequestBytes = 4 << 10
	sendCallBytes     = 2 << 10 // approximate memory of a send's stream and sendCall
	sendPath          = "/apache.rocketmq.v2.MessagingService/SendMessage"
	ackPath           = "/apache.rocketmq.v2.MessagingService/AckMessage"

	receivePath = "/apache.rocketmq.v2.MessagingService/ReceiveMessage"
)

func (s *Server) direct(c *h2.Conn) h2.Direct {
	at, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	d := &direct{s: s, conn: c, addr: at.Addr().Unmap(), routes: map[string]*topicRoute{},
		callers:    map[callerKey]*caller{},
		validNames: map[topicGroup]bool{}, clustered: len(s.others()) > 0,
		receiveCache: map[string]*pb.ReceiveMessageRequest{}}
	d.flushAcks = d.respondAcks
	return d
}

// Call implements h2.Direct. It returns false if the call needs the regular handler.
func (d *direct) Call(r *h2.Request) bool {
	if r.Path == sendPath && !d.throttled {
		d.conn.Throttle(&d.s.o.Memory.Writes)
		d.throttled = true
	}
	if d.members == nil {
		d.members, d.readAt = d.s.o.Members(), time.Now()
	}
	switch r.Path {
	case sendPath:
		served := d.send(r)
		if len(r.Message) > largeRequestBytes { // do not keep its buffer alive
			d.sendRequest, d.header = sendRequest{}, service.SendHeader{}
		}
		return served
	case ackPath:
		if len(r.Message) > largeRequestBytes {
			d.conn.Hold(r.Stream, 2*len(r.Message))
		}
		return d.ack(r)
	case receivePath:
		return d.receive(r)
	}
	return false
}

// caller identifies the client of a call and checks its permissions. It returns nil if the call
// needs the regular handler.
func (d *direct) caller(fields []hpack.HeaderField, needs []access.Need) *caller {
	var k callerKey
	var signed, dateTime string
	var mark relayMark
	// Iterate backward, so that the first of duplicate headers wins.
	for i := len(fields) - 1; i >= 0; i-- {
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
			mark.broker = f.Value
		case fromKey:
			mark.from = f.Value
		case userKey:
			mark.user = f.Value
		case atKey:
			mark.at = f.Value
		case markKey:
			mark.signature = f.Value
		}
	}
	mark.clientID, d.relayedFor = k.id, mark.broker
	switch {
	case mark.broker != "" && !d.s.validMark(mark):
		return nil
	case !d.s.o.Guard.On():
	case mark.broker != "": // the forwarding node has checked the permissions
		k.user = mark.user
	default:
		as := d.account(signed, dateTime, needs)
		if as == nil {
			return nil
		}
		k.user = as.Name
	}
	if mark.broker == "" {
		d.conn.Mark() // see ClientConnections
	}
	c := d.last
	if c == nil || c.callerKey != k || c.gone.Load() {
		c = d.known(k)
	}
	if c != nil {
		d.last = c
		c.seen.Store(d.readAt.UnixMilli())
	}
	return c
}

// consumer is like caller, and requires permission to consume the topic as the group.
func (d *direct) consumer(r *h2.Request, p topicGroup) *caller {
	var needs []access.Need
	if d.s.o.Guard.On() {
		needs = []access.Need{access.OfGroup([]byte(p.group), access.Sub), access.OfTopic([]byte(p.topic), access.Sub)}
	}
	return d.caller(r.Fields(), needs)
}

// account returns the user that signed a call, or nil if the signature is invalid or a permission
// is missing.
func (d *direct) account(signed, dateTime string, needs []access.Need) *access.Account {
	a, _ := parseAuthorization(signed)
	as, denial := d.s.o.Guard.AuthenticateGRPC(d.readAt, a.accessKey, a.signature, dateTime)
	if denial != nil {
		return nil
	}
	for i := range needs {
		if as.May(&needs[i], d.addr) != nil {
			return nil
		}
	}
	return as
}

// known returns the client with key k, or nil if the server does not know it, as on its first call.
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
	switch {
	case d.relayedFor == "" && len(d.callers) >= maxCachedCallers:
		clear(d.callers)
	case len(d.callers) >= d.pruneAt:
		// Another node forwards for all of its clients. Keep the live ones, because each new handle adds a record to the log.
		maps.DeleteFunc(d.callers, func(_ callerKey, c *caller) bool { return c.gone.Load() })
		d.pruneAt = 2*len(d.callers) + maxCachedCallers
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

// Flush implements h2.Direct. It submits the batches and the forwards of the current read.
func (d *direct) Flush() {
	for i, l := range d.sendBatches {
		d.sendBatches[i] = nil
		l.batch.Hold(cap(l.text) + sendCallBytes*len(l.calls))
		l.batch.Submit(l.stored)
	}
	forwards := d.forwards
	d.sendBatches, d.forwards, d.members, d.throttled = d.sendBatches[:0], nil, nil, false
	for _, f := range forwards {
		d.conn.Run(func() { d.forward(f) }) // Run may call Flush
	}
}

// recordSend records the metrics for a send on the fast path, which bypasses the gRPC interceptors.
func (s *Server) recordSend(code int32, took time.Duration) {
	if s.o.Sent != nil {
		s.o.Sent(code, took.Microseconds())
	}
	s.recordCall(sendPath, took)
}

func (s *Server) recordCall(path string, took time.Duration) {
	if s.meters != nil {
		s.meters.recordOK(path, took)
	}
}
