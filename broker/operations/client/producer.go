package client

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Producer limits.
const (
	MaxBodyBytes   = 15 << 20 // largest body that a broker can be configured to accept, in bytes
	windowMessages = 500      // maximum messages in flight
	windowBytes    = 4 << 20
)

// ErrNoResponse indicates that no response arrived, so the message may or may not have been stored.
var ErrNoResponse = errors.New("the message may or may not have been stored")

// Stored describes where a message was stored.
type Stored struct {
	ID          string `json:"id"`
	BrokerGroup string `json:"brokerGroup"`
	Queue       int32  `json:"queueId"`
	Offset      int64  `json:"queueOffset"` // -1 for a scheduled message
	// RecallHandle can be used to cancel a scheduled message before it is delivered.
	RecallHandle string `json:"recallHandle,omitempty"`
	// Duplicate reports that the topic deduplicated the send. The location is then that of the original.
	Duplicate bool `json:"duplicate,omitempty"`
}

// Outcome is the result of sending a message.
type Outcome struct {
	Line int `json:"line,omitempty"` // line number passed to Send
	Stored
	Err error `json:"-"`
}

// Producer sends messages to one topic.
type Producer struct {
	topic      string
	group      string // producer group
	draft      Draft
	properties []byte
	brokers    []*brokerGroup // broker groups with writable queues
	queues     int32          // total number of writable queues
	nextQueue  int32
	ids        *idGenerator
	pending    []*pendingSend
	bytes      int
	report     func(*Outcome)
	// stopped is the first error that would also affect later messages.
	stopped error
}

// pendingSend is a message that is awaiting its response, or whose outcome is waiting to be
// reported in order.
type pendingSend struct {
	Outcome
	broker *brokerGroup
	opaque int32
	size   int
	done   bool
}

// NewProducer returns a Producer for the topic. It calls report with each message's outcome, in the
// order of the Send calls.
func NewProducer(c Cluster, topic, group string, d Draft, report func(*Outcome)) (*Producer, error) {
	props, err := d.encodeProperties()
	if err != nil {
		return nil, err
	}
	all, err := c.brokerGroups(topic)
	if err != nil {
		return nil, err
	}
	p := &Producer{topic: topic, group: group, draft: d, properties: props, ids: newIDGenerator(time.Now()), report: report}
	for _, broker := range all {
		if broker.write > 0 {
			p.brokers, p.queues = append(p.brokers, broker), p.queues+broker.write
		}
	}
	if p.queues == 0 {
		return nil, fmt.Errorf("topic %s has no writable queues", topic)
	}
	p.nextQueue = int32(time.Now().UnixNano() % int64(p.queues)) // start at an arbitrary queue, so that single sends spread evenly
	return p, nil
}

// Close closes the connections.
func (p *Producer) Close() {
	for _, broker := range p.brokers {
		broker.client.Close()
	}
}

// Send sends a message, first waiting for responses if too many are in flight. The outcome is reported during a later
// call to Send or AwaitNext.
func (p *Producer) Send(line int, body []byte) {
	for len(p.pending) > 0 && (len(p.pending) >= windowMessages || p.bytes+len(body) > windowBytes) {
		p.AwaitNext()
	}
	s := &pendingSend{Outcome: Outcome{Line: line}, size: len(body)}
	s.ID = p.ids.next(time.Now())
	p.pending, p.bytes = append(p.pending, s), p.bytes+s.size
	if len(body) > MaxBodyBytes {
		s.fail(fmt.Errorf("body of %d bytes exceeds the maximum size of %d bytes", len(body), MaxBodyBytes))
		return
	}
	err := p.choose(s)
	if err == nil {
		s.opaque, err = s.broker.client.Start(wire.SendMessageV2, p.fields(s), body)
		if err != nil {
			p.connectionLost(s.broker, err)
			return
		}
	}
	if err != nil {
		s.fail(err)
		p.stop(err)
	}
}

// choose selects the queue for s and connects to its broker group. OrderedBy or LiteTopic determines the
// queue if set; otherwise choose takes the next reachable queue in round-robin order.
func (p *Producer) choose(s *pendingSend) (err error) {
	if by := cmp.Or(p.draft.OrderedBy, p.draft.LiteTopic); by != "" {
		s.broker, s.Queue = p.queue(service.MessageGroupQueue(by, p.queues))
		s.BrokerGroup = s.broker.group
		return s.broker.connect()
	}
	for range p.queues {
		s.broker, s.Queue = p.queue(p.nextQueue)
		s.BrokerGroup = s.broker.group
		p.nextQueue = (p.nextQueue + 1) % p.queues
		if s.broker.failed != nil {
			err = s.broker.failed
			continue
		}
		err = s.broker.connect()
		if err == nil {
			return nil
		}
		s.broker.failed = err
	}
	return err
}

// queue maps an index over all writable queues to a broker group and a queue ID.
func (p *Producer) queue(n int32) (*brokerGroup, int32) {
	for _, broker := range p.brokers {
		if n < broker.write {
			return broker, n
		}
		n -= broker.write
	}
	return p.brokers[0], 0
}

func (p *Producer) fields(s *pendingSend) []rpc.Field {
	return []rpc.Field{
		field("a", p.group), field("b", p.topic), field("c", ""), field("d", "4"), number("e", s.Queue), field("f",
			"0"),
		number("g", time.Now().UnixMilli()), field("h", "0"),
		field("i", string(message.AppendProperty(p.properties[:len(p.properties):len(p.properties)], message.PropUniqKey, s.ID))),
		field("j", "0"), field("k", "false"), field("m", "false"),
	}
}

// AwaitNext waits for the response to the oldest pending message and reports its outcome. It returns
// false if no messages are pending.
func (p *Producer) AwaitNext() bool {
	if len(p.pending) == 0 {
		return false
	}
	s := p.pending[0]
	for !s.done {
		f, err := s.broker.client.Next()
		if err != nil {
			p.connectionLost(s.broker, err)
			break
		}
		p.handleResponse(s.broker, f)
	}
	p.pending, p.bytes = p.pending[1:], p.bytes-s.size
	p.report(&s.Outcome)
	return true
}

// connectionLost fails all messages in flight on a connection with ErrNoResponse, and stops the producer.
func (p *Producer) connectionLost(broker *brokerGroup, err error) {
	for _, s := range p.pending {
		if s.broker == broker && !s.done {
			s.fail(fmt.Errorf("%w: %w", ErrNoResponse, err))
		}
	}
	p.stop(err)
}

func (p *Producer) handleResponse(broker *brokerGroup, f *wire.Frame) {
	for _, s := range p.pending {
		if s.broker != broker || s.done || s.opaque != f.Opaque {
			continue
		}
		if f.Code != service.CodeSuccess {
			r := brokerError(f)
			s.fail(r)
			if r.Code != service.CodeMessageIllegal {
				p.stop(r)
			}
			return
		}
		s.done, s.RecallHandle = true, strings.Clone(f.String("recallHandle"))
		s.Offset, s.Err = f.Int("queueOffset", 0)
		if id, err := f.Int("queueId", int64(s.Queue)); err == nil { // in a priority topic, the broker chooses the queue
			s.Queue = int32(id)
		}
		if group, ok := strings.CutPrefix(string(f.Remark), service.DuplicateIn); ok {
			s.BrokerGroup, s.Duplicate = strings.Clone(group), true
		}
		if s.RecallHandle != "" {
			s.Offset = -1
		}
		return
	}
}

func (p *Producer) stop(err error) {
	if p.stopped == nil {
		p.stopped = err
	}
}

// Stopped returns the error that makes further sends pointless, or nil.
func (p *Producer) Stopped() error { return p.stopped }

func (s *pendingSend) fail(err error) { s.done, s.Err = true, err }

// Send sends one message and waits until it is stored.
func Send(c Cluster, topic, group string, d Draft, body []byte) (Stored, error) {
	var out Outcome
	p, err := NewProducer(c, topic, group, d, func(o *Outcome) { out = *o })
	if err != nil {
		return Stored{}, err
	}
	defer p.Close()
	p.Send(1, body)
	p.AwaitNext()
	return out.Stored, out.Err
}
