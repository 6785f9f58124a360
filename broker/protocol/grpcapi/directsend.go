package grpcapi

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
)

// A topicRoute caches where a topic's messages can be stored. It is valid until the catalog of any
// broker group changes.
type topicRoute struct {
	name               string
	members            []*Member
	catalogs           []catalogVersion // parallel to members
	retired            []bool           // parallel to members
	normal, fifo, lite []destination    // nil if the topic does not accept the message type
	maxBody            int
}

// A sendBatch holds the sends from one socket read that go to one broker group.
type sendBatch struct {
	s     *Server
	conn  *h2.Conn
	m     *Member
	batch *service.Batch
	start time.Time
	calls []sendCall
	items []batchItem
	text  []byte // message IDs, keys and raw requests
}

// A sendCall is a call whose messages are sendBatch.items[from:end].
type sendCall struct {
	stream          *h2.Stream
	by              *client
	topic           string
	relayed         bool // whether another node forwarded the call
	from, end       int
	rawFrom, rawEnd int // the request in sendBatch.text; empty unless there are other nodes
}

// A batchItem is one message. Its offsets delimit two consecutive ranges of sendBatch.text: the message ID and the keys.
type batchItem struct{ from, idEnd, keysEnd int }

var sendBatches = sync.Pool{New: func() any { return &sendBatch{} }}

const (
	maxCachedRoutes     = 1000      // cached topics per connection
	maxBatchBytes       = 512 << 10 // a batch of this size is submitted before the read ends
	maxPooledBatchBytes = 1 << 20
)

// send is the fast path for SendMessage. It returns false if the call needs the regular handler.
//
// The messages join a batch, which Flush submits to the service at the end of the socket read.
// sendBatch.stored writes the response once the batch's raft entry is committed: by default,
// fsynced on a majority of the replicas.
func (d *direct) send(r *h2.Request) bool {
	n, largest := d.sendRequest.readAll(r.Message)
	if n == 0 || n > 1 && len(r.Message) > maxBatchBytes {
		return false
	}
	w := d.topicRoute()
	if w == nil || largest > w.maxBody {
		return false
	}
	c := d.caller(r.Fields(), d.s.needs(w.name))
	if c == nil {
		return false
	}
	dests, key := w.normal, []byte(nil)
	switch d.sendRequest.kind {
	case pb.MessageType_FIFO:
		dests, key = w.fifo, d.sendRequest.group
	case pb.MessageType_LITE:
		dests, key = w.lite, d.sendRequest.lite
	}
	if len(dests) == 0 {
		return false
	}
	var p destination
	if len(key) > 0 {
		p, d.header.QueueID = hashed(dests, string(key))
	} else {
		if d.relayedFor != "" {
			dests = preferred(dests, d.relayedFor)
		}
		p = dests[rand.IntN(len(dests))]
		d.header.QueueID = rand.Int32N(p.queues)
	}
	switch leads := p.m.Service.Leads(); {
	case d.relayedFor != "" && (!leads || p.m.Name != d.relayedFor):
		return false
	case !leads:
		return d.forwardSend(r, c.client, w, p.m, n == 1 && len(key) == 0 && len(r.Message) <= largeRequestBytes)
	}
	d.add(r, n, c, w, p.m)
	return true
}

// needs returns the permissions required to send to a topic, or nil if access control is off.
func (s *Server) needs(topic string) []access.Need {
	if !s.o.Guard.On() {
		return nil
	}
	return []access.Need{access.OfTopic([]byte(topic), access.Pub)}
}

// add adds the n messages of the parsed request to the batch for m's broker group.
func (d *direct) add(r *h2.Request, n int, c *caller, w *topicRoute, m *Member) {
	d.header.Topic = append(d.header.Topic[:0], w.name...)
	l := d.sendBatch(m)
	l.batch.From(c.handle(m))
	d.header.ProducerGroup, d.header.ReceivedMicros, d.header.User = d.header.Topic, d.readAt.UnixMicro(), c.callerKey.user
	k := sendCall{stream: r.Stream, by: c.client, topic: w.name, from: len(l.items), end: len(l.items) + n, rawFrom: len(l.text)}
	if d.clustered {
		l.text = append(l.text, r.Message...)
	}
	k.rawEnd, k.relayed = len(l.text), d.relayedFor != ""
	l.calls = append(l.calls, k)
	for rest := r.Message; len(l.items) < k.end; {
		if n > 1 { // a single message is already in d.sendRequest
			var one []byte
			one, rest = cutMessage(rest)
			d.sendRequest.read(one)
		}
		l.addMessage(&d.sendRequest, &d.header)
	}
	if l.batch.Bytes() >= maxBatchBytes {
		d.Flush()
	}
}

func (l *sendBatch) addMessage(p *sendRequest, h *service.SendHeader) {
	item := batchItem{from: len(l.text), idEnd: len(l.text) + len(p.id)}
	l.text = append(l.text, p.id...)
	for i, k := range p.keys {
		if i > 0 {
			l.text = append(l.text, ' ')
		}
		l.text = append(l.text, k...)
	}
	item.keysEnd = len(l.text)
	l.items = append(l.items, item)
	p.header(h)
	l.batch.Add(h, p.body, service.Token{})
}

func (d *direct) sendBatch(m *Member) *sendBatch {
	for _, l := range d.sendBatches {
		if l.m == m && l.batch.Fits(d.header.Topic) {
			return l
		}
	}
	l := sendBatches.Get().(*sendBatch)
	l.m, l.batch, l.start, l.conn, l.s = m, m.Service.Batch(nil), d.readAt, d.conn, d.s
	d.sendBatches = append(d.sendBatches, l)
	return l
}

// topicRoute returns the route for the parsed request's topic, or nil if the call needs the regular
// handler.
func (d *direct) topicRoute() *topicRoute {
	p := &d.sendRequest
	if len(p.namespace) > 0 {
		return nil
	}
	w := d.routes[string(p.topic)]
	if w != nil && w.valid(d.members) {
		return w
	}
	topic, st := d.s.checkTopic(&pb.Resource{Name: string(p.topic)})
	if st != nil || d.s.routesStatus() != nil {
		return nil
	}
	w = &topicRoute{name: topic, members: d.members, maxBody: d.s.maxBody()}
	for _, m := range d.members {
		w.catalogs = append(w.catalogs, m.catalogVersion())
		w.retired = append(w.retired, m.Service.Members.Retired.Load())
	}
	w.normal = d.destinations(topic, pb.MessageType_NORMAL)
	w.fifo = d.destinations(topic, pb.MessageType_FIFO)
	w.lite = d.destinations(topic, pb.MessageType_LITE)
	if len(d.routes) >= maxCachedRoutes {
		clear(d.routes)
	}
	d.routes[topic] = w
	return w
}

func (d *direct) destinations(topic string, kind pb.MessageType) []destination {
	all, _ := d.s.destinations(topic, kind, "") // a send that was forwarded to a retired group takes the regular handler
	return all
}

func (w *topicRoute) valid(members []*Member) bool {
	if !slices.Equal(w.members, members) {
		return false
	}
	for i, m := range members {
		if m.catalogVersion() != w.catalogs[i] || m.Service.Members.Retired.Load() != w.retired[i] {
			return false
		}
	}
	return true
}

// stored writes the responses for a batch that is committed or has failed. It runs on the shard's
// goroutine.
func (l *sendBatch) stored(p *service.Batch) {
	l.conn.Reply(func() {
		for i := range l.calls {
			if k := &l.calls[i]; !k.needsForward(p) {
				l.conn.Respond(k.stream, func(dst []byte) []byte { return l.appendResponse(dst, k, p) })
			}
		}
	})
	took := time.Since(l.start)
	for i := range l.calls {
		k := &l.calls[i]
		if k.needsForward(p) {
			l.conn.Fallback(k.stream, slices.Clone(l.text[k.rawFrom:k.rawEnd]))
			continue
		}
		perSend := k.end - k.from
		if k.relayed { // it may combine several sends; see forward
			perSend = 1
		}
		for results := range slices.Chunk(p.Results[k.from:k.end], perSend) {
			l.s.recordSend(int32(sendStatusOf(results).Code), took)
		}
		for n := k.from; n < k.end; n++ {
			if r := &p.Results[n]; r.Code != service.CodeSuccess && !r.NotLeader && l.m.OnReject != nil {
				l.s.recordRejection(k.by, l.m, CallInfo{Call: "SendMessage", Topic: k.topic, Keys: l.items[n].keys(l)}, errorOf(r))
			}
		}
	}
	p.Release()
	l.release()
}

// needsForward reports whether k must be forwarded, because this node lost leadership before it stored any of k's messages.
func (k *sendCall) needsForward(p *service.Batch) bool {
	for i := k.from; i < k.end; i++ {
		if !p.Results[i].NotLeader {
			return false
		}
	}
	return k.rawEnd > k.rawFrom
}

func (l *sendBatch) release() {
	clear(l.calls)
	// A pooled batch keeps its peak capacity, which would take memory away from other sends.
	n := cap(l.text)
	keep := n <= maxPooledBatchBytes && (n <= 4*len(l.text) || l.s.o.Memory.Writes.Ample())
	*l = sendBatch{calls: l.calls[:0], items: l.items[:0], text: l.text[:0]}
	if keep {
		sendBatches.Put(l)
	}
}

// id returns the item's message ID.
func (p *batchItem) id(l *sendBatch) []byte { return l.text[p.from:p.idEnd] }

func (p *batchItem) keys(l *sendBatch) string {
	return inspect.Cut(string(l.text[p.idEnd:p.keysEnd]), maxRejectedKeys)
}

func errorOf(r *service.Result) *service.Error { return &service.Error{Code: r.Code, Text: r.Remark} }

// Field numbers in SendMessageResponse, its entries, and Status.
const (
	sentStatus, sentEntry                               = 1, 2
	entryStatus, entryID, entryTransaction, entryOffset = 1, 2, 3, 4
	statusCode, statusText                              = 1, 2
)

// okStatus is the encoded form of statusOK.
var okStatus = appendStatus(nil, statusOK)

func appendStatus(dst []byte, st *pb.Status) []byte {
	return appendText(appendNumber(dst, statusCode, int64(st.GetCode())), statusText, []byte(st.GetMessage()))
}

// encodedStatus returns the encoded form of sendStatusOf(results).
func encodedStatus(results []service.Result) []byte {
	if st := sendStatusOf(results); st != statusOK {
		return appendStatus(nil, st)
	}
	return okStatus
}

// appendResponse appends the encoded SendMessageResponse for k to dst.
func (l *sendBatch) appendResponse(dst []byte, k *sendCall, p *service.Batch) []byte {
	dst = appendMessage(dst, sentStatus, encodedStatus(p.Results[k.from:k.end]))
	for i := k.from; i < k.end; i++ {
		dst = appendSent(dst, &p.Results[i], encodedStatus(p.Results[i:i+1]), l.items[i].id(l))
	}
	return dst
}

// appendSent appends one entry of a SendMessageResponse to dst. st is the entry's encoded status.
func appendSent(dst []byte, r *service.Result, st, id []byte) []byte {
	n := protowire.SizeTag(entryStatus) + protowire.SizeBytes(len(st)) +
		2*(protowire.SizeTag(entryID)+protowire.SizeBytes(len(id)))
	if r.QueueOffset != 0 {
		n += protowire.SizeTag(entryOffset) + protowire.SizeVarint(uint64(r.QueueOffset))
	}
	dst = protowire.AppendVarint(protowire.AppendTag(dst, sentEntry, protowire.BytesType), uint64(n))
	dst = appendMessage(appendMessage(appendMessage(dst, entryStatus, st), entryID, id), entryTransaction, id)
	if r.QueueOffset != 0 {
		dst = appendNumber(dst, entryOffset, r.QueueOffset)
	}
	return dst
}
