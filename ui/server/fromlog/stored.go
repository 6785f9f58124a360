package fromlog

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Limits on searching for a message whose topic is unknown. Each index lookup is fast, but there
// may be many topics.
const (
	maxGuessedTopics = 500
	guessTimeout     = 2 * time.Second
)

// MessageStore finds messages in the broker's log.
type MessageStore struct {
	Broker  sources.Broker
	Schemas *bodies.Schemas // may be nil
}

// Stored finds a message in the local logs: at the positions that the trail recorded, at the position in an
// offset message ID, or by its UNIQ_KEY. It never contacts the host in an offset message ID.
func (s *MessageStore) Stored(ctx context.Context, id string, copies []trail.Message) (message.View, bool) {
	for i := range copies { // the original comes first, then the retries
		if v, ok := s.At(ctx, cmp.Or(copies[i].OffsetID, id), copies[i].Position); ok {
			return v, true
		}
	}
	if position, ok := s.ownPosition(id); ok {
		return s.At(ctx, id, position)
	}
	return s.byKey(ctx, id, copies)
}

// ownPosition returns the log position in an offset message ID, if the ID belongs to a broker group
// known to this node.
func (s *MessageStore) ownPosition(id string) (int64, bool) {
	host, position, err := message.ParseOffsetID(id)
	n := s.Broker.InspectNode()
	return position, err == nil && isOwnHost(&n, host.String())
}

// isOwnHost reports whether addr is the store host of a broker group known to this node.
func isOwnHost(n *inspect.Node, addr string) bool {
	return addr == n.StoreHost || brokerAt(n, addr) != ""
}

// splitOffsetID returns the broker address and the log position in an offset message ID. A UNIQ_KEY has the same format,
// but has a process ID where an offset message ID has the upper half of the port, which is 0.
func splitOffsetID(id string) (host string, position int64, ok bool) {
	addr, position, err := message.ParseOffsetID(id)
	const portAt4 = 8
	isUniqKey := len(id) == 32 && id[portAt4:portAt4+4] != "0000"
	return addr.String(), position, err == nil && !isUniqKey && addr.Port() != 0
}

// ForeignHost returns the broker address in an offset message ID if it belongs to another broker.
func ForeignHost(id string, n *inspect.Node) (string, bool) {
	host, _, ok := splitOffsetID(id)
	if !ok || isOwnHost(n, host) {
		return "", false
	}
	return host, true
}

// AtSamePosition returns the offset message IDs of the messages, at most one per broker group, whose log position is that
// in id. RocketMQ's tools show a message with the address at which they reach the leader, so id may mean one of them. It may
// also be from another cluster, or from a log that was lost.
func (s *MessageStore) AtSamePosition(ctx context.Context, id string) (ids []string) {
	_, position, ok := splitOffsetID(id)
	if !ok {
		return nil
	}
	for _, raw := range s.Broker.MessagesAt(ctx, position) {
		if v, err := message.Parse(raw); err == nil {
			ids = append(ids, OffsetID(v))
		}
	}
	return ids
}

// At returns the message at a log position, if it has the given ID.
func (s *MessageStore) At(ctx context.Context, id string, position int64) (message.View, bool) {
	for _, raw := range s.Broker.MessagesAt(ctx, position) {
		if v, err := message.Parse(raw); err == nil && HasID(v, id) {
			return v, true
		}
	}
	return nil, false
}

func HasID(v message.View, id string) bool {
	return parse.SameID(id, UniqueKey(v)) || strings.EqualFold(OffsetID(v), id)
}

func UniqueKey(v message.View) string {
	return string(message.Property(v.Properties(), message.PropUniqKey))
}

func OffsetID(v message.View) string {
	return string(message.AppendOffsetID(nil, v.StoreHost(), v.Position()))
}

// byKey looks a message ID up in the key index of each topic that it may be in.
func (s *MessageStore) byKey(ctx context.Context, id string, copies []trail.Message) (message.View, bool) {
	ctx, cancel := context.WithTimeout(ctx, guessTimeout)
	defer cancel()
	for _, topic := range s.guessTopics(copies) {
		for _, spelling := range parse.Spellings(id) {
			found, err := s.Broker.Find(ctx, topic, spelling, true)
			if ctx.Err() != nil {
				return nil, false
			}
			if err != nil {
				continue
			}
			for _, raw := range found {
				if v, err := message.Parse(raw); err == nil { // the original of a dropped send has another ID
					return v, true
				}
			}
		}
	}
	return nil, false
}

func (s *MessageStore) guessTopics(copies []trail.Message) []string {
	var names []string
	for i := range copies {
		names = append(names, copies[i].Topic)
	}
	if len(names) > 0 {
		return names
	}
	for _, t := range s.Broker.InspectTopics() {
		if t.MessagesIn > 0 || t.Messages > 0 {
			names = append(names, t.Name)
		}
		if len(names) == maxGuessedTopics {
			break
		}
	}
	return names
}

// BrokerOf returns the broker group whose log has v. The store host in v does not determine that, because the replica
// that stored it may have moved or been removed.
func (s *MessageStore) BrokerOf(v message.View, n *inspect.Node) string {
	for _, g := range n.Groups {
		found, err := s.Broker.Read(g.Name, string(v.Topic()), v.QueueID(), v.QueueOffset(), 1)
		if err == nil && len(found) == 1 && OffsetID(found[0]) == OffsetID(v) {
			return g.Name
		}
	}
	return brokerAt(n, v.StoreHost().String())
}

// AddBodySums fills in the body checksums that rows from earlier versions lack. It reads them from
// the log, and only for messages of equal size, which might be duplicates.
func (s *MessageStore) AddBodySums(ctx context.Context, copies []trail.Message) {
	ctx, cancel := context.WithTimeout(ctx, guessTimeout)
	defer cancel()
	sizes := map[uint32]int{}
	for i := range copies {
		if copies[i].Owner() == "" {
			sizes[copies[i].BodyBytes]++
		}
	}
	for i := range copies {
		m := &copies[i]
		if m.BodySum != 0 || m.Owner() != "" || sizes[m.BodyBytes] < 2 || ctx.Err() != nil {
			continue
		}
		if v, ok := s.At(ctx, m.OffsetID, m.Position); ok {
			m.BodySum = bodySumOf(v)
		}
	}
}

// bodySumOf returns the checksum of the stored body, or 0 if v has a masked one.
func bodySumOf(v message.View) uint32 {
	if state := masking.StateOf(v); state == masking.BodyFields || state == masking.BodyHidden {
		return 0
	}
	return trail.BodySumOf(v.BodyCRC())
}

// FromLog converts a stored message to a trail row. The producer's client ID and the times of the
// fsync and the response are not stored, so they stay empty.
func FromLog(v message.View, n inspect.Node) trail.Message {
	m := trail.Message{
		ID: UniqueKey(v), OffsetID: OffsetID(v), Topic: string(v.Topic()), Type: "normal", QueueID: v.QueueID(),
		QueueOffset: v.QueueOffset(),
		Position:    v.Position(), StoredBytes: uint32(len(v)), BodyBytes: uint32(v.BodySize()), SysFlag: v.SysFlag(),
		ReconsumeTimes: v.ReconsumeTimes(),
		ProducerAddr:   v.BornHost().String(), BodySum: bodySumOf(v), BornMicros: v.BornTime() * 1000,
		AppendedMicros: v.StoreTime() * 1000,
	}
	if len(n.Groups) <= 1 {
		m.Broker, m.Node = n.Broker, n.NodeID
	}
	if m.SysFlag&message.FlagTxMask != 0 {
		m.Type = "transaction"
	}
	var carried trail.ContextProperties
	for run := v.Properties(); ; {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		run = rest
		applyProperty(&m, string(name), string(value))
		carried.Add(name, value)
	}
	if lite := string(message.Property(v.Properties(), message.PropLiteTopic)); lite != "" { // the trail indexes lite topics as keys
		m.Keys = append(m.Keys, "lite:"+lite)
	}
	setTiming(&m)
	if c, ok := carried.Context(); ok {
		m.TraceIn, m.TraceFlags = c.TraceID.String(), c.Flags
		if c.HasParent {
			m.ParentIn = c.ParentID.String()
		}
	}
	return m
}

// setTiming infers whether a copy belongs to a transaction, is waiting for the timer or was written by the timer. It
// also fills in a missing ID and clears the fields that do not apply. This is a best guess: only the log entry, not
// the message, distinguishes a timer's copy from one that a client forwarded.
func setTiming(m *trail.Message) {
	if m.ID == "" {
		m.ID = m.OriginID
	}
	if m.ID == "" {
		m.ID = m.OffsetID
	}
	if !m.MayBeResent() {
		m.ResentFrom, m.ResentBy, m.ResentChange = "", "", ""
	}
	m.ResolvePopGroup()
	switch {
	case m.TransactionTiming() != "":
		m.Timing, m.DueMicros = m.TransactionTiming(), 0
	case trail.IsParkingTopic(m.Topic) && m.RealTopic != "" && m.DueMicros > 0:
		m.Timing = trail.TimingParked
	case m.Topic == m.RealTopic && m.DueMicros > 0 && m.DueMicros <= m.AppendedMicros:
		m.Timing = trail.TimingFired
	default:
		m.RealTopic, m.RealQueueID, m.DueMicros = "", 0, 0
	}
	if m.Owner() == "" && !m.Parked() {
		m.OriginTopic = ""
	}
	if m.OriginTopic != "" && m.Type == "delay" {
		m.Type = "normal" // a retry has a delay level but is not a delayed message
	}
}

func applyProperty(m *trail.Message, name, value string) {
	switch name {
	case message.PropTags:
		m.Tag = value
	case message.PropKeys:
		m.Keys = slices.AppendSeq([]string{}, message.Keys(value))
	case message.PropProducerGroup:
		m.ProducerGroup = value
	case message.PropOriginMsgID:
		m.OriginID = value
	case message.PropRealTopic:
		m.RealTopic = value
	case message.PropRealQueueID:
		id, _ := strconv.ParseInt(value, 10, 32)
		m.RealQueueID = int32(id)
	case message.PropTimerOutMillis:
		due, _ := strconv.ParseInt(value, 10, 64)
		m.DueMicros = due * 1000
	case message.PropRetryTopic:
		m.OriginTopic = value
	case message.PropResentFrom:
		m.ResentFrom = value
	case message.PropResentBy:
		m.ResentBy = value
	case message.PropResentChange:
		m.ResentChange = value
	case trail.PropOriginGroup:
		m.PopGroup = value
	case message.PropTranMsg:
		m.Type = "transaction"
	case message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMillis, message.PropTimerDeliverMillis:
		if m.Type == "normal" && value != "0" {
			m.Type = "delay"
		}
	case message.PropShardingKey:
		if m.Type == "normal" {
			m.Type = "fifo"
		}
	case message.PropLiteTopic:
		if m.Type == "normal" {
			m.Type = "lite"
		}
	}
}

// brokerAt returns the name of the broker group that has a replica with the given address, or "".
func brokerAt(n *inspect.Node, addr string) string {
	for _, g := range n.Groups {
		for _, m := range g.Members {
			if m.Addr == addr {
				return g.Name
			}
		}
	}
	if addr == n.StoreHost {
		return n.Broker
	}
	return ""
}

// LetterBody returns a dead letter's stored message, or nil if retention has deleted it.
func (s *MessageStore) LetterBody(ctx context.Context, d *inspect.DeadLetter) message.View {
	for _, raw := range s.Broker.MessagesAt(ctx, d.Position) {
		if v, err := message.Parse(raw); err == nil && v.QueueOffset() == d.Offset &&
			strings.HasSuffix(string(v.Topic()), "%"+d.Group) {
			return v
		}
	}
	return nil
}
