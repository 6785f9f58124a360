package grpcapi

import (
	"bytes"
	"strconv"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/priority"
)

// properties are those of a stored message that have fields of their own; nil: there is none.
type properties struct {
	id, tag, bornHost []byte
	keys              []byte // their fields
	kind              pb.MessageType
	hasRare           bool
	rare              rareProperties
}

// rareProperties are not looked at for most messages.
type rareProperties struct {
	group, lite, trace, deadTopic, deadID, priority []byte
	delivery                                        int64 // ms; 0: none
}

func (p *properties) clear() {
	p.id, p.tag, p.bornHost = nil, nil, nil
	p.keys, p.kind = p.keys[:0], pb.MessageType_NORMAL
	if p.hasRare {
		p.hasRare, p.rare = false, rareProperties{}
	}
}

// commonEnd is how the properties of an earlier message ended. A producer's host and what the broker adds are the same
// from message to message, so they are not parsed again.
type commonEnd struct {
	run      []byte
	bornHost []byte // its field; empty: run names no host
}

// properties appends the user's properties of a stored message, and notes the others in e.said.
func (e *encoder) properties(dst, all []byte) []byte {
	e.said.clear()
	run, known := message.CutEnd(all, e.end.run)
	end := run
	var host []byte // of end
	for len(run) > 0 {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		run = rest
		switch string(name) {
		case message.PropCluster, message.PropMsgRegion, message.PropTraceOn, message.PropProducerGroup:
			continue // clients do not get them
		case propBornHost:
			e.said.bornHost, host = value, value
			continue
		case message.PropUniqKey:
			e.said.id = value
		case message.PropTags:
			e.said.tag = value
		case message.PropKeys:
			for key := range message.Keys(value) {
				e.said.keys = appendText(e.said.keys, systemKeys, key)
			}
		default:
			dst = e.said.other(dst, name, value)
		}
		end, host = run, nil
	}
	if !known {
		e.end.set(end, host)
	}
	return dst
}

// set keeps an end that names a host, or none if that is nil.
func (c *commonEnd) set(run, host []byte) {
	if host != nil && len(host) == 0 { // it takes back a host before it
		run = nil
	}
	c.run, c.bornHost = append(c.run[:0], run...), c.bornHost[:0]
	if len(host) > 0 {
		c.bornHost = appendText(c.bornHost, systemBornHost, host)
	}
}

// other notes a property that is none of the usual ones, and appends it if it is the user's. The last of equal names
// wins.
func (p *properties) other(dst, name, value []byte) []byte {
	had, r := p.hasRare, &p.rare
	p.hasRare = true
	switch string(name) {
	case message.PropShardingKey:
		r.group = value
		if p.kind == pb.MessageType_NORMAL || p.kind == pb.MessageType_PRIORITY {
			p.kind = pb.MessageType_FIFO
		}
	case message.PropLiteTopic:
		r.lite = value
		if p.kind == pb.MessageType_NORMAL {
			p.kind = pb.MessageType_LITE
		}
	case message.PropPriority:
		r.priority = value
		if p.kind == pb.MessageType_NORMAL {
			p.kind = pb.MessageType_PRIORITY
		}
	case message.PropTraceContext:
		r.trace = value
	case message.PropTranMsg:
		p.kind = pb.MessageType_TRANSACTION
	case message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMillis, message.PropTimerDeliverMillis:
		if p.kind != pb.MessageType_TRANSACTION && string(value) != "0" && !bytes.HasPrefix(value, []byte("-")) {
			p.kind = pb.MessageType_DELAY
		}
		if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil &&
			string(name) == message.PropTimerDeliverMillis {
			r.delivery = ms
		}
	case propDeadTopic:
		r.deadTopic = value
	case propDeadMessageID:
		r.deadID = value
	default:
		p.hasRare = had
	}
	if message.Reserved[string(name)] {
		return dst
	}
	dst = beginField(dst, messageUserProperties)
	return endField(appendText(appendText(dst, entryKey, name), entryValue, value), len(dst), 0)
}

// told appends what the producer said of the message.
func (e *encoder) told(dst []byte, v message.View) []byte {
	p := &e.said
	if len(p.id) == 0 {
		p.id = message.AppendOffsetID(nil, v.StoreHost(), v.Position())
	}
	dst = appendText(dst, systemMessageID, p.id)
	if len(p.keys) > 0 {
		dst = append(dst, p.keys...)
	}
	if p.tag != nil {
		dst = appendText(dst, systemTag, p.tag)
	}
	if p.hasRare {
		dst = p.rare.append(dst)
	}
	dst = e.born.append(dst, systemBornTimestamp, v.BornTime())
	switch {
	case len(e.end.bornHost) > 0:
		return append(dst, e.end.bornHost...)
	case len(p.bornHost) > 0:
		return appendText(dst, systemBornHost, p.bornHost)
	}
	e.part = v.BornHost().Addr().AppendTo(e.part[:0])
	return appendMessage(dst, systemBornHost, e.part)
}

func (r *rareProperties) append(dst []byte) []byte {
	if r.lite != nil {
		dst = appendText(dst, systemLiteTopic, r.lite)
	}
	if r.group != nil {
		dst = appendText(dst, systemMessageGroup, r.group)
	}
	if r.trace != nil {
		dst = appendText(dst, systemTraceContext, r.trace)
	}
	if r.priority != nil {
		if n := priority.Of(r.priority); n >= 0 {
			dst = appendNumber(dst, systemPriority, int64(n))
		}
	}
	if r.delivery > 0 {
		dst = appendTime(dst, systemDeliveryTimestamp, r.delivery)
	}
	if len(r.deadTopic) > 0 && len(r.deadID) > 0 {
		dst = beginField(dst, systemDeadLetterQueue)
		from := len(dst)
		dst = endField(appendText(appendText(dst, deadTopicField, r.deadTopic), deadMessageField, r.deadID), from, 0)
	}
	return dst
}
