package derive

import (
	"bytes"
	"encoding/hex"
	"math"
	"unsafe"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of trail.Message.Type.
const (
	TypeNormal      = "normal"
	TypeFIFO        = "fifo"
	TypeDelay       = "delay"
	TypeTransaction = "transaction"
	TypeLite        = "lite"
	TypePriority    = "priority"
)

// LiteKey is the prefix of the synthetic key that finds the messages of a lite topic. The lite
// topic's name follows it.
const LiteKey = "lite:"

// view returns b as a string without copying it. This is safe for rows, whose strings are valid
// only during the Sink call.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// beginMessages sets the fields that all messages of an entry share.
func (d *Deriver) beginMessages(times journal.EntryTimes) {
	m := &d.row.Message
	m.Index, m.Term = d.record.Index, d.record.Term
	m.Broker, m.Node = d.o.Broker, d.leader
	m.AppendedMicros, m.SyncedMicros, m.AckedMicros = d.entryMicros, times.SyncedMicros, times.AckedMicros
	m.CommittedMicros, m.Slowest = times.CommittedMicros, times.Slowest
}

// message derives one message row. For a message in a trace topic, it also derives the steps
// reported in the body.
func (d *Deriver) message(_ int, v message.View, o entry.Origin) error {
	m := &d.row.Message
	d.offsetID = message.AppendOffsetID(d.offsetID[:0], v.StoreHost(), v.Position())
	m.OffsetID = view(d.offsetID)
	d.row.StoreKey = m.OffsetID[:len(m.OffsetID)-16]
	t := d.describe(v, o)
	d.context()
	d.businessIDs(t, v)
	d.checkOffset(t, m.QueueID, m.QueueOffset)
	d.out.Message(&d.row)
	if t.isTrace {
		d.reports(v)
	}
	return nil
}

// describe fills the row from a message's header, origin and properties, and returns its topic.
func (d *Deriver) describe(v message.View, o entry.Origin) *topic {
	t := d.topic(v.Topic())
	m := &d.row.Message
	m.Topic, m.QueueID, m.QueueOffset, m.Position = t.name, v.QueueID(), v.QueueOffset(), v.Position()
	m.StoredBytes, m.BodyBytes, m.BodySum = uint32(len(v)), uint32(v.BodySize()), trail.BodySumOf(v.BodyCRC())
	m.SysFlag, m.ReconsumeTimes, m.BornMicros = v.SysFlag(), v.ReconsumeTimes(), v.BornTime()*1000
	m.ReceivedMicros = 0
	if o.WaitedMicros != math.MaxUint32 { // MaxUint32 means overflow or unknown
		m.ReceivedMicros = d.entryMicros - int64(o.WaitedMicros)
	}
	d.producer(o.ProducerRef, v)
	d.properties(v)
	d.timing(o)
	return t
}

// producer sets the producer fields. If the producer's definition is unknown, it sets only the
// address, from the message's born host.
func (d *Deriver) producer(ref uint32, v message.View) {
	m := &d.row.Message
	p := d.lastProducer
	if p == nil || p.Ref != ref {
		p = d.producers[ref]
		if p != nil {
			d.lastProducer = p
		}
	}
	if p != nil {
		m.ProducerGroup, m.ProducerClient, m.ProducerAddr = p.Group, p.ClientID, p.Addr
		m.Language, m.Version, m.Protocol = p.Language, p.Version, p.Protocol
		return
	}
	if h := v.BornHost(); h != d.bornHost || d.bornText == "" {
		d.bornHost, d.bornText = h, h.String()
	}
	m.ProducerGroup, m.ProducerClient, m.ProducerAddr = "", "", d.bornText
	m.Language, m.Version, m.Protocol = "", "", ""
}

// properties sets the fields that come from the message's properties, in a single pass.
func (d *Deriver) properties(v message.View) {
	m := &d.row.Message
	m.ID, m.Tag, m.OriginID, m.MessageGroup, m.Type = "", "", "", "", TypeNormal
	m.Timing, m.RealTopic, m.RealQueueID, m.DueMicros, m.OriginTopic, d.rolled = "", "", 0, 0, "", false
	m.ResentFrom, m.ResentBy, m.ResentChange, m.PopGroup = "", "", "", ""
	d.keys, d.traceProps = d.keys[:0], trail.ContextProperties{}
	lite := ""
	if m.SysFlag&message.FlagTxMask != 0 {
		m.Type = TypeTransaction
	}
	run := v.Properties()
	for {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		run = rest
		switch string(name) {
		case message.PropUniqKey:
			m.ID = view(value)
		case message.PropTags:
			m.Tag = view(value)
		case message.PropKeys:
			d.splitKeys(value)
		case message.PropRealTopic:
			m.RealTopic = view(value)
		case message.PropRealQueueID:
			m.RealQueueID = queueID(value)
		case message.PropTimerRolls:
			d.rolled = true
		case message.PropTimerOutMillis:
			m.DueMicros = dueMicros(value)
		case message.PropResentFrom:
			m.ResentFrom = view(value)
		case message.PropResentBy:
			m.ResentBy = view(value)
		case message.PropResentChange:
			m.ResentChange = view(value)
		case message.PropRetryTopic:
			m.OriginTopic = view(value)
		case trail.PropOriginGroup:
			m.PopGroup = view(value)
		case message.PropProducerGroup:
			if m.ProducerGroup == "" {
				m.ProducerGroup = view(value)
			}
		case message.PropOriginMsgID, "DLQ_ORIGIN_MESSAGE_ID":
			m.OriginID = view(value)
		case message.PropTranMsg:
			m.Type = TypeTransaction
		case message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMillis, message.PropTimerDeliverMillis:
			if m.Type != TypeTransaction && string(value) != "0" {
				m.Type = TypeDelay
			}
		case message.PropLiteTopic:
			lite = LiteKey + string(value)
			if m.Type == TypeNormal {
				m.Type = TypeLite
			}
		case message.PropShardingKey:
			m.MessageGroup = view(value)
			if m.Type == TypeNormal || m.Type == TypePriority {
				m.Type = TypeFIFO
			}
		case message.PropGoShardingKey:
			if m.MessageGroup == "" {
				m.MessageGroup = view(value)
			}
		case message.PropPriority:
			if m.Type == TypeNormal {
				m.Type = TypePriority
			}
		default:
			d.traceProps.Add(name, value)
		}
	}
	if lite != "" {
		d.keys = append(d.keys, lite)
	}
	m.Keys = d.keys
	if m.ID == "" {
		m.ID = m.OriginID
	}
	if m.ID == "" {
		m.ID = m.OffsetID
	}
}

func (d *Deriver) splitKeys(value []byte) {
	d.keys = d.keys[:0] // if a property is repeated, the last one wins, as in Java's map
	for len(value) > 0 {
		var key []byte
		key, value, _ = bytes.Cut(value, []byte{' '})
		if len(key) > 0 {
			d.keys = append(d.keys, view(key))
		}
	}
}

// context sets the fields of the incoming trace context.
func (d *Deriver) context() {
	m := &d.row.Message
	x, ok := d.traceProps.Context()
	if !ok {
		m.TraceIn, m.ParentIn, m.TraceFlags, d.row.Carrier, d.row.RawTrace = "", "", 0, "", ""
		return
	}
	hex.Encode(d.hexes[:32], x.TraceID[:])
	m.TraceIn, m.ParentIn, m.TraceFlags = view(d.hexes[:32]), "", x.Flags
	if x.HasParent {
		hex.Encode(d.hexes[32:48], x.ParentID[:])
		m.ParentIn = view(d.hexes[32:48])
	}
	d.row.Carrier, d.row.RawTrace = x.Carrier, view(x.Raw)
}

// repeated derives the steps of a send that deduplication has recorded.
func (d *Deriver) repeated(r *entry.Repeat) {
	d.step = trail.StoredStep{RecordedMicros: d.entryMicros, Step: trail.Step{
		ID: r.ID, Name: r.Outcome, Topic: r.Topic, Group: r.Group, Client: r.Client, AtMicros: d.entryMicros, Status: statusOk,
		Source: sourceBroker, Detail: r.Broker + " " + r.First, Position: d.record.Pos, Broker: d.o.Broker, Place: r.Half,
	}}
	if r.Changed {
		d.step.Error = trail.RepeatChanged
	}
	d.out.Step(&d.step)
	if r.Outcome == entry.RepeatDropped && r.First != r.ID {
		d.step.ID, d.step.Name, d.step.Detail, d.step.Place = r.First, trail.RepeatedAs, r.Broker+" "+r.ID, 0
		d.out.Step(&d.step)
	}
}
