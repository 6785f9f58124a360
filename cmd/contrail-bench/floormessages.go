package main

import (
	"hash/crc32"
	"net/netip"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// floorMessages makes the floor store whole messages instead of bodies. It decodes the header, stores the message in
// RocketMQ's format, indexes its offset, tag and key, and responds with the IDs. It has one queue, and no topics,
// permissions or groups. Any broker that serves the same clients must do at least this much.
type floorMessages struct {
	host netip.AddrPort
	rows []floorRow
	keys []floorKey
}

type floorRow struct {
	at                    int64
	size, tag, sum, queue uint32
}

type floorKey struct {
	hash uint64
	at   int64
}

const floorRows = 1 << 17 // a broker would flush the index at this size

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	floorRegion = wire.Fix("MSG_REGION", "DefaultRegion", "TRACE_ON", "true")
)

func (m *floorMessages) take(s *floor, c *floorConn, f *wire.Frame) {
	d := message.Draft{Body: f.Body, BornHost: m.host, StoreHost: m.host}
	for i := range f.Fields {
		name, v := f.Fields[i].Name, f.Fields[i].Value
		if len(name) != 1 {
			continue
		}
		switch name[0] {
		case 'b':
			d.Topic = v
		case 'e':
			d.QueueID = int32(number(v))
		case 'f':
			d.SysFlag = int32(number(v))
		case 'g':
			d.BornTime = number(v)
		case 'h':
			d.Flag = int32(number(v))
		case 'i':
			d.Properties = v
		}
	}
	at, from := s.at+int64(len(s.pending)), len(s.pending)
	s.pending = message.Append(s.pending, &d)
	stored := message.View(s.pending[from:])
	message.Place(stored, d.QueueID, s.messages, at, d.BornTime)
	key := m.index(stored, at)
	var id [64]byte
	var sent wire.Sent
	sent.Type, sent.Opaque = f.Type, f.Opaque
	sent.MsgID, sent.TransactionID = message.AppendOffsetID(id[:0], m.host, at), key
	sent.QueueID, sent.QueueOffset = d.QueueID, s.messages
	c.responses = sent.Append(c.responses, &floorRegion)
	s.messages++
}

// index records a message's position and returns its key.
func (m *floorMessages) index(v message.View, at int64) (key []byte) {
	if len(m.rows) >= floorRows {
		m.rows, m.keys = m.rows[:0], m.keys[:0]
	}
	row := floorRow{at: at, size: uint32(len(v)), sum: v.EnvelopeSum(), queue: uint32(v.QueueID())}
	run := v.Properties()
	for {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		switch run = rest; string(name) {
		case message.PropTags:
			row.tag = uint32(message.TagHash(value))
		case message.PropUniqKey:
			key = value
			m.keys = append(m.keys, floorKey{hashOf(value), at})
		}
	}
	m.rows = append(m.rows, row)
	return key
}

func hashOf(key []byte) uint64 {
	h := uint64(14695981039346656037)
	for _, c := range key {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h
}

func number(v []byte) int64 {
	n, _ := wire.ParseInt("", v)
	return n
}
