package remoting

import (
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Flags in the service.Token of a send.
const (
	tokenBinary  = 1
	tokenOneway  = 2
	tokenRelayed = 4 // relayed by another replica
)

// savedFrames holds the raw frames of a batch, in the order of its results. If this replica loses
// leadership before the batch is stored, the frames are relayed to the new leader. A broker group
// with a single replica saves none.
type savedFrames struct {
	raw  []byte
	ends []int
}

var savedFramesPool = sync.Pool{New: func() any { return &savedFrames{} }}

const maxPooledFrameBytes = 1 << 20 // larger buffers are not returned to the pool

func (k *savedFrames) add(raw []byte) {
	k.raw = append(k.raw, raw...)
	k.ends = append(k.ends, len(k.raw))
}

func (k *savedFrames) frame(i int) []byte {
	from := 0
	if i > 0 {
		from = k.ends[i-1]
	}
	return k.raw[from:k.ends[i]]
}

// release returns k to the pool, unless it is too large. If memory is not ample, at least a quarter of k's capacity
// must also have been used.
func (k *savedFrames) release(ample bool) {
	if n := cap(k.raw); n <= maxPooledFrameBytes && (ample || n <= 4*len(k.raw)) {
		k.raw, k.ends = k.raw[:0], k.ends[:0]
		savedFramesPool.Put(k)
	}
}

// send adds the message described by c.header to the connection's current batch, or rejects it if
// err, the result of parsing the header, is not nil. The batch is submitted when all frames of the
// current socket read have been handled (see Server.Flush), or earlier if it is full.
func (c *conn) send(f *wire.Frame, err error) {
	if err != nil {
		call := c.rpc.Call(f)
		c.reject(&call, service.Reject(service.CodeSystemError, "%v", err))
		return
	}
	if c.batch != nil && !c.batch.Fits(c.header.Topic) {
		c.submit()
	}
	if c.batch == nil {
		c.rpc.Throttle(&c.s.svc.Memory().Writes)
		c.batch = c.s.svc.Batch(c.client)
		if c.s.relay != nil {
			c.batchFrames = savedFramesPool.Get().(*savedFrames)
		}
	}
	if c.batchFrames != nil {
		c.batchFrames.add(f.Raw)
	}
	t := service.Token{Opaque: f.Opaque, Request: f.Code}
	if f.Type == wire.Binary {
		t.Flags |= tokenBinary
	}
	if f.Oneway() {
		t.Flags |= tokenOneway
	}
	if c.relayed {
		t.Flags |= tokenRelayed
	}
	c.batch.From(c.origin)
	c.header.ReceivedMicros, c.header.User = c.now(), c.sender()
	c.guardOtherTopics(&c.header)
	c.batch.Add(&c.header, f.Body, t)
	if c.batch.Bytes() >= maxBatchBytes {
		c.submit()
	}
}

// submit passes the current batch, if any, to service.Batch.Submit (broker/service/batch.go), which
// proposes it to the shard's raft log. respondBatch runs once the entry is committed and applied,
// or the batch has failed. With the default log.ack setting, a committed entry has been fsynced on
// a majority of the replicas, so an acknowledged send is durable.
func (c *conn) submit() {
	if p := c.batch; p != nil {
		frames := c.batchFrames
		c.batch, c.batchFrames = nil, nil
		if frames != nil {
			p.Hold(cap(frames.raw) + 8*cap(frames.ends))
		}
		received := c.readAt
		c.rpc.AddPending(1)
		p.Submit(func(p *service.Batch) { c.respondBatch(p, frames, received) })
	}
}

// respondBatch writes the responses for a batch that is committed or has failed. It may be called
// from any goroutine.
//
// The responses are queued, and flushed once per log entry, so that a single write covers all of
// the connection's batches in that entry. A client that receives its responses in fragments also
// sends its next requests in fragments, which makes batches smaller.
func (c *conn) respondBatch(p *service.Batch, frames *savedFrames, received int64) {
	c.rpc.Queue(func(dst []byte) []byte {
		for i := range p.Results {
			if !needsRelay(frames, &p.Results[i]) {
				dst = appendSent(dst, &p.Results[i])
			}
		}
		return dst
	}, nil)
	p.Later(c.flush)
	took := time.Duration(time.Now().UnixMicro()-received) * time.Microsecond
	// Most results are successes with the same request code. Count those and record them in one call.
	first, succeeded := p.Results[0].Token.Request, 0
	for i := range p.Results {
		r := &p.Results[i]
		switch {
		case needsRelay(frames, r):
			c.relayRaw(frames.frame(i))
		case r.Code == service.CodeSuccess && r.Token.Request == first:
			succeeded++
		default:
			c.rpc.RecordResponse(r.Token.Request, int32(r.Code), took, false)
			if r.Code != service.CodeSuccess && r.Token.Flags&tokenRelayed == 0 {
				c.recordRejectedSend(r)
			}
		}
	}
	if succeeded > 0 {
		c.rpc.RecordResponses(first, service.CodeSuccess, took, succeeded)
	}
	c.rpc.AddPending(-1)
	if frames != nil {
		frames.release(c.s.svc.Memory().Writes.Ample())
	}
	p.Release()
}

// needsRelay reports whether a message was not stored because this replica lost leadership, and
// should be relayed to the new leader.
func needsRelay(frames *savedFrames, r *service.Result) bool {
	return frames != nil && r.NotLeader && r.Token.Flags&tokenRelayed == 0
}

// appendSent appends the response to one send (SendMessageResponseHeader) to dst. It includes
// MSG_REGION and TRACE_ON, which clients require for tracing.
func appendSent(dst []byte, r *service.Result) []byte {
	if r.Token.Flags&tokenOneway != 0 {
		return dst
	}
	if isPlainSuccess(r) {
		var id [64]byte
		var s wire.Sent
		s.Type, s.Opaque = uint8(r.Token.Flags&tokenBinary), r.Token.Opaque
		s.MsgID, s.TransactionID = message.AppendOffsetID(id[:0], r.StoreHost, r.Position), r.TransactionID
		s.QueueID, s.QueueOffset = r.QueueID, r.QueueOffset
		return s.Append(dst, &traceable)
	}
	w := wire.Response(dst, uint8(r.Token.Flags&tokenBinary), r.Token.Opaque, int32(r.Code), r.Remark)
	if r.NotLeader && r.Token.Flags&tokenRelayed != 0 {
		w.String(notLedField, "true")
	}
	if r.Token.Request == wire.SendMessageBack {
		return w.End(0)
	}
	if r.Code != service.CodeSuccess {
		w.String("MSG_REGION", region) // Fixed cannot write the first field
		w.String("TRACE_ON", "true")
		return w.End(0)
	}
	var scratch [64]byte
	ids := scratch[:0]
	for i, p := range r.Positions {
		if i > 0 {
			ids = append(ids, ',')
		}
		host := r.StoreHost
		if r.Hosts != nil {
			host = r.Hosts[i]
		}
		ids = message.AppendOffsetID(ids, host, p)
	}
	if r.Positions == nil {
		ids = message.AppendOffsetID(ids, r.StoreHost, r.Position)
	}
	w.Bytes("msgId", ids)
	w.Int("queueId", int64(r.QueueID))
	w.Int("queueOffset", r.QueueOffset)
	if len(r.TransactionID) > 0 {
		w.Bytes("transactionId", r.TransactionID)
	} else if r.Positions == nil { // a message without a UNIQ_KEY is known by its offset message ID
		w.Bytes("transactionId", ids)
	}
	if r.RecallHandle != "" {
		w.String("recallHandle", r.RecallHandle)
	}
	w.Fixed(&traceable)
	return w.End(0)
}

// isPlainSuccess reports whether r can be encoded by the fast path, wire.Sent.
func isPlainSuccess(r *service.Result) bool {
	return r.Code == service.CodeSuccess && r.Remark == "" && r.Token.Request != wire.SendMessageBack &&
		r.Positions == nil && len(r.TransactionID) > 0 && r.RecallHandle == ""
}

var traceable = wire.Fix("MSG_REGION", region, "TRACE_ON", "true")

const region = "DefaultRegion"

// sender returns the name of the current request's user, or "" if it has none.
func (c *conn) sender() string {
	if c.user == nil {
		return ""
	}
	return c.user.Name
}
