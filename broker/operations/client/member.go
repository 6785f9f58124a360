package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

const (
	popMessages   = 32
	invisibleTime = time.Minute // time to print and acknowledge a message before it is redelivered
	idleTimeout   = time.Second // time without messages after which the queues count as empty
)

// Member consumes on behalf of a consumer group. It uses pop, so it can share the messages with
// other pop consumers, which include all gRPC consumers.
type Member struct {
	Filter
	group, topic string
	brokers      []*brokerGroup
	ordered      bool
}

// Join returns a Member for the group and topic. It fails if the group has consumers that would
// receive the same messages. A group without offsets in the topic starts at the first message, or
// at the end if fromEnd is set.
func Join(c Cluster, group, topic string, fromEnd bool, f Filter) (*Member, error) {
	if err := service.CheckGroupName(group); err != nil {
		return nil, err
	}
	if service.IsSystemGroup(group) {
		return nil, fmt.Errorf("consumer group %s is reserved", group)
	}
	all, err := c.brokerGroups(topic)
	if err != nil {
		return nil, err
	}
	m := &Member{Filter: f, group: group, topic: topic}
	for _, broker := range all {
		if broker.read == 0 {
			continue
		}
		m.brokers = append(m.brokers, broker)
		hasOffsets, err := m.inspectGroup(broker)
		switch {
		case err != nil || hasOffsets:
		case fromEnd:
			err = m.startAt(broker, wire.MaxOffset)
		case len(all) > 1: // the backlog would omit any broker group that the command exits before it reads
			err = m.startAt(broker, wire.MinOffset)
		}
		if err != nil {
			m.Close()
			return nil, err
		}
	}
	if len(m.brokers) == 0 {
		return nil, fmt.Errorf("topic %s has no readable queues", topic)
	}
	return m, nil
}

// Close closes the connections.
func (m *Member) Close() {
	for _, broker := range m.brokers {
		broker.client.Close()
	}
}

// inspectGroup loads the group's settings, checks for conflicting consumers and reports whether the
// group has offsets in the topic.
func (m *Member) inspectGroup(broker *brokerGroup) (hasOffsets bool, err error) {
	var settings catalog.Group
	known, err := m.queryGroup(broker, wire.GroupConfig, "group", &settings)
	if !known || err != nil {
		return false, err
	}
	m.ordered = settings.ConsumeMessageOrderly
	var g inspect.Group
	_, err = m.queryGroup(broker, wire.InspectGroup, "consumerGroup", &g)
	if err != nil {
		return false, err
	}
	hasOffsets = slices.ContainsFunc(g.Queues,
		func(q inspect.GroupQueue) bool { return q.Topic == m.topic && q.Committed >= 0 })
	return hasOffsets, m.checkConflicts(&g)
}

// checkConflicts returns an error if the group has remoting consumers, which assign whole queues
// among themselves.
func (m *Member) checkConflicts(g *inspect.Group) error {
	var others []string
	for _, k := range g.Members {
		if k.Protocol != "grpc" {
			others = append(others, k.ClientID)
		}
	}
	if n := len(others) + g.Awaited; n > 0 {
		return fmt.Errorf("consumer group %s has %s online with assigned queues (%s), so messages would be consumed twice; stop the consumers, use another group, or omit --group to browse",
			m.group, format.Plural(n, "consumer"), strings.Join(others[:min(len(others), 3)], ", "))
	}
	return nil
}

// startAt sets the group's offset in each queue to the result of a request: wire.MinOffset or wire.MaxOffset.
func (m *Member) startAt(broker *brokerGroup, request int32) error {
	for id := range broker.read {
		queue := []rpc.Field{field("topic", m.topic), number("queueId", id)}
		offset, err := broker.number(request, "offset", queue...)
		if err != nil {
			return err
		}
		f, err := broker.do(wire.UpdateConsumerOffset, nil,
			append(queue, field("consumerGroup", m.group), number("commitOffset", offset))...)
		if err != nil {
			return err
		}
		if f.Code != service.CodeSuccess {
			return brokerError(f)
		}
	}
	return nil
}

func (m *Member) queryGroup(broker *brokerGroup, code int32, name string, into any) (known bool, err error) {
	f, err := broker.do(code, nil, field(name, m.group))
	switch {
	case err != nil:
		return false, err
	case f.Code == service.CodeSubscriptionGroupMissing:
		return false, nil
	case f.Code != service.CodeSuccess:
		return false, brokerError(f)
	}
	return true, json.Unmarshal(f.Body, into)
}

// Each calls handle for each message and acknowledges those for which it succeeds. It returns when
// ctx is canceled, an error occurs, a positive limit is reached or, unless follow is set, no more
// messages arrive.
//
// If follow is set, an unavailable broker group is not an error. Each calls onError once per outage
// and keeps trying.
func (m *Member) Each(ctx context.Context, follow bool, limit int, handle func(*Message) error,
	onError func(error)) error {
	handled, last := 0, time.Now()
	var handleErr error
	record := func(msg *Message) error {
		handleErr = handle(msg)
		return handleErr
	}
	retryAt := map[*brokerGroup]time.Time{} // for the broker groups that are unavailable
	for ctx.Err() == nil {
		got := 0
		for _, broker := range m.brokers {
			want := popMessages
			if limit > 0 {
				want = min(want, limit-handled)
			}
			if want == 0 || ctx.Err() != nil {
				return nil
			}
			at, unavailable := retryAt[broker]
			if time.Now().Before(at) {
				continue
			}
			n, err := m.popOnce(broker, want, record)
			got, handled = got+n, handled+n
			switch {
			case err == nil:
				delete(retryAt, broker)
			case !follow || handleErr != nil || !isTransient(err):
				return err
			default:
				if !unavailable {
					onError(err)
				}
				broker.skipReplica()
				retryAt[broker] = time.Now().Add(retryInterval)
			}
		}
		switch {
		case got > 0:
			last = time.Now()
		case !follow && time.Since(last) >= idleTimeout:
			return nil
		default:
			wait(ctx, pollInterval)
		}
	}
	return nil
}

// popOnce pops and handles one batch of messages from a broker group.
func (m *Member) popOnce(broker *brokerGroup, want int, handle func(*Message) error) (handled int, err error) {
	f, err := broker.do(wire.PopMessage, nil, field("consumerGroup", m.group), field("topic", m.topic),
		field("queueId", "-1"), number("maxMsgNums", want), number("invisibleTime", invisibleTime.Milliseconds()),
		field("pollTime", "0"), number("bornTime", time.Now().UnixMilli()), field("initMode", "0"),
		field("expType", "TAG"), field("exp", m.expression()), field("order", strconv.FormatBool(m.ordered)),
		field("pullRetries", "true"))
	switch {
	case err != nil:
		return 0, err
	case f.Code == service.CodePollingTimeout || f.Code == service.CodePollingFull ||
		f.Code == service.CodePullNotFound:
		return 0, nil
	case f.Code != service.CodeSuccess:
		return 0, brokerError(f)
	}
	views, err := viewsOf(f.Body)
	if err != nil {
		return 0, err
	}
	l := leasesOf(f)
	var acks [][]rpc.Field
	for _, v := range views {
		fields, e := m.ack(l, broker.group, v)
		if e != nil {
			return handled, fmt.Errorf("%w: %w", errMalformed, e)
		}
		if err == nil {
			err = handle(&Message{v, broker.group})
		}
		if err != nil { // release the message now instead of waiting for its lease to expire
			broker.release(fields)
			continue
		}
		acks, handled = append(acks, fields), handled+1
	}
	return handled, errors.Join(err, broker.acknowledge(acks))
}

func (p *brokerGroup) release(fields []rpc.Field) {
	_, _ = p.do(wire.ChangeInvisibleTime, nil, append(fields, field("invisibleTime", "1"))...)
}

// leases holds the lease information from a pop response.
type leases struct {
	starts            map[int32]int64 // start offset by queue ID
	popped, invisible int64
	revive            int32
	parseErr          error
}

func leasesOf(f *wire.Frame) *leases {
	l := &leases{starts: map[int32]int64{}}
	read := func(name string) int64 {
		n, err := f.Int(name, 0)
		l.parseErr = errors.Join(l.parseErr, err)
		return n
	}
	l.popped, l.invisible, l.revive = read("popTime"), read("invisibleTime"), int32(read("reviveQid"))
	for one := range strings.SplitSeq(f.String("startOffsetInfo"), ";") { // each element is "kind queue start"
		var kind string
		var queue int32
		var start int64
		if _, err := fmt.Sscan(one, &kind, &queue, &start); err == nil && kind == "0" {
			l.starts[queue] = start
		}
	}
	return l
}

// ack returns the request fields that acknowledge v. A message from the retry topic carries its own
// receipt handle.
func (m *Member) ack(l *leases, broker string, v message.View) ([]rpc.Field, error) {
	h := pop.Handle{Start: l.starts[v.QueueID()], PopMillis: l.popped, InvisibleMillis: l.invisible, Revive: l.revive,
		Type: "0", Broker: broker, QueueID: v.QueueID(), Offset: v.QueueOffset()}
	if text := message.Property(v.Properties(), message.PropPopCheckpoint); text != nil {
		var rejected *service.Error
		h, rejected = pop.ParseHandle(string(text))
		if rejected != nil {
			return nil, rejected
		}
	}
	topic, rejected := pop.RealTopic(m.topic, m.group, h.Type)
	if rejected != nil {
		return nil, rejected
	}
	if h.Offset < 0 {
		h.Offset = v.QueueOffset()
	}
	return []rpc.Field{field("consumerGroup", m.group), field("topic", topic), number("queueId", h.QueueID),
		field("extraInfo", h.String()), number("offset", h.Offset)}, l.parseErr
}

func (p *brokerGroup) acknowledge(acks [][]rpc.Field) error {
	for _, fields := range acks {
		if _, err := p.client.Start(wire.AckMessage, fields, nil); err != nil {
			return notAcknowledged(err)
		}
	}
	var rejected *admin.BrokerError
	for range acks {
		f, err := p.client.Next()
		if err != nil {
			return notAcknowledged(err)
		}
		if f.Code != service.CodeSuccess {
			rejected = brokerError(f)
		}
	}
	if rejected != nil {
		return notAcknowledged(rejected)
	}
	return nil
}

func notAcknowledged(err error) error {
	return fmt.Errorf("cannot acknowledge some of the last messages printed, so they will be redelivered: %w", err)
}
