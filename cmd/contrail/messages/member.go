package messages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/format"
)

const (
	popMessages = 32
	invisible   = time.Minute // for a message to be printed and acknowledged; then others get it
	quiet       = time.Second // nothing came for so long: the queues are empty
)

// Member consumes in the name of a consumer group. It pops, so that members which pop, too (all of gRPC do), get the
// other messages.
type Member struct {
	Filter
	group, topic string
	places       []*place
	ordered      bool
}

// Join finds the topic, and refuses a group whose members would get the same messages. A group that has no place in the
// topic begins with its first message, or fromEnd.
func Join(c Cluster, group, topic string, fromEnd bool, f Filter) (*Member, error) {
	if err := service.CheckGroupName(group); err != nil {
		return nil, err
	}
	if service.IsSystemGroup(group) {
		return nil, fmt.Errorf("consumer group %s is reserved", group)
	}
	all, err := c.places(topic)
	if err != nil {
		return nil, err
	}
	m := &Member{Filter: f, group: group, topic: topic}
	for _, at := range all {
		if at.read == 0 {
			continue
		}
		m.places = append(m.places, at)
		placed, err := m.look(at)
		if err == nil && fromEnd && !placed {
			err = m.toEnd(at)
		}
		if err != nil {
			m.Close()
			return nil, err
		}
	}
	if len(m.places) == 0 {
		return nil, fmt.Errorf("topic %s gives no messages: it has no queue that may be read", topic)
	}
	return m, nil
}

// Close ends the connections.
func (m *Member) Close() {
	for _, at := range m.places {
		at.client.Close()
	}
}

// look reads the group's settings and who its members are, and says whether it has a place in the topic.
func (m *Member) look(at *place) (placed bool, err error) {
	var settings catalog.Group
	known, err := m.ask(at, wire.GroupConfig, "group", &settings)
	if !known || err != nil {
		return false, err
	}
	m.ordered = settings.ConsumeMessageOrderly
	var g inspect.Group
	_, err = m.ask(at, wire.InspectGroup, "consumerGroup", &g)
	if err != nil {
		return false, err
	}
	placed = slices.ContainsFunc(g.Queues,
		func(q inspect.GroupQueue) bool { return q.Topic == m.topic && q.Committed >= 0 })
	return placed, m.alone(&g)
}

// alone refuses to consume beside members to which the broker's clients assign whole queues.
func (m *Member) alone(g *inspect.Group) error {
	var others []string
	for _, k := range g.Members {
		if k.Protocol != "grpc" {
			others = append(others, k.ClientID)
		}
	}
	if n := len(others) + g.Awaited; n > 0 {
		return fmt.Errorf("consumer group %s has %s online to which whole queues are assigned (%s): both would consume the same messages. Stop them, take another group, or look without --group",
			m.group, format.Plural(n, "member"), strings.Join(others[:min(len(others), 3)], ", "))
	}
	return nil
}

// toEnd gives the group its place behind all messages.
func (m *Member) toEnd(at *place) error {
	for id := range at.read {
		queue := []rpc.Field{field("topic", m.topic), number("queueId", id)}
		end, err := at.number(wire.MaxOffset, "offset", queue...)
		if err != nil {
			return err
		}
		f, err := at.do(wire.UpdateConsumerOffset, nil,
			append(queue, field("consumerGroup", m.group), number("commitOffset", end))...)
		if err != nil {
			return err
		}
		if f.Code != service.CodeSuccess {
			return refusalOf(f)
		}
	}
	return nil
}

func (m *Member) ask(at *place, code int32, name string, into any) (known bool, err error) {
	f, err := at.do(code, nil, field(name, m.group))
	switch {
	case err != nil:
		return false, err
	case f.Code == service.CodeSubscriptionGroupMissing:
		return false, nil
	case f.Code != service.CodeSuccess:
		return false, refusalOf(f)
	}
	return true, json.Unmarshal(f.Body, into)
}

// Each gives messages and acknowledges those for which give had no error. It ends with ctx, when more is false, and
// without follow when nothing comes any more.
func (m *Member) Each(ctx context.Context, follow bool, most int, give func(*Message) error) error {
	given, last := 0, time.Now()
	for ctx.Err() == nil {
		got := 0
		for _, at := range m.places {
			want := popMessages
			if most > 0 {
				want = min(want, most-given)
			}
			if want == 0 || ctx.Err() != nil {
				return nil
			}
			n, err := m.once(at, want, give)
			got, given = got+n, given+n
			if err != nil {
				return err
			}
		}
		switch {
		case got > 0:
			last = time.Now()
		case !follow && time.Since(last) >= quiet:
			return nil
		default:
			wait(ctx, followEvery)
		}
	}
	return nil
}

// once pops from one broker group.
func (m *Member) once(at *place, want int, give func(*Message) error) (given int, err error) {
	f, err := at.do(wire.PopMessage, nil, field("consumerGroup", m.group), field("topic", m.topic),
		field("queueId", "-1"), number("maxMsgNums", want), number("invisibleTime", invisible.Milliseconds()),
		field("pollTime", "0"), number("bornTime", time.Now().UnixMilli()), field("initMode", "0"),
		field("expType", "TAG"), field("exp", m.expression()), field("order", strconv.FormatBool(m.ordered)))
	switch {
	case err != nil:
		return 0, err
	case f.Code == service.CodePollingTimeout || f.Code == service.CodePollingFull ||
		f.Code == service.CodePullNotFound:
		return 0, nil
	case f.Code != service.CodeSuccess:
		return 0, refusalOf(f)
	}
	views, err := viewsOf(f.Body)
	if err != nil {
		return 0, err
	}
	l := leasesOf(f)
	var acks [][]rpc.Field
	for _, v := range views {
		fields, e := m.ack(l, at.group, v)
		if e != nil {
			return given, e
		}
		if err == nil {
			err = give(&Message{v, at.group})
		}
		if err != nil { // others need not wait until its time is over
			at.giveBack(fields)
			continue
		}
		acks, given = append(acks, fields), given+1
	}
	return given, errors.Join(err, at.acknowledge(acks))
}

func (p *place) giveBack(fields []rpc.Field) {
	_, _ = p.do(wire.ChangeInvisibleTime, nil, append(fields, field("invisibleTime", "1"))...)
}

// leases are what an answer says of its messages.
type leases struct {
	starts            map[int32]int64 // of each queue
	popped, invisible int64
	revive            int32
	unreadable        error
}

func leasesOf(f *wire.Frame) *leases {
	l := &leases{starts: map[int32]int64{}}
	read := func(name string) int64 {
		n, err := f.Int(name, 0)
		l.unreadable = errors.Join(l.unreadable, err)
		return n
	}
	l.popped, l.invisible, l.revive = read("popTime"), read("invisibleTime"), int32(read("reviveQid"))
	for one := range strings.SplitSeq(f.String("startOffsetInfo"), ";") { // kind queue start
		var kind string
		var queue int32
		var start int64
		if _, err := fmt.Sscan(one, &kind, &queue, &start); err == nil && kind == "0" {
			l.starts[queue] = start
		}
	}
	return l
}

// ack is what acknowledges a message. One of the retry topic brings its handle.
func (m *Member) ack(l *leases, broker string, v message.View) ([]rpc.Field, error) {
	h := pop.Handle{Start: l.starts[v.QueueID()], PopMillis: l.popped, InvisibleMillis: l.invisible, Revive: l.revive,
		Type: "0", Broker: broker, QueueID: v.QueueID(), Offset: v.QueueOffset()}
	if text := message.Property(v.Properties(), message.PropPopCheckpoint); text != nil {
		var refused *service.Error
		h, refused = pop.ParseHandle(string(text))
		if refused != nil {
			return nil, refused
		}
	}
	topic, refused := pop.RealTopic(m.topic, m.group, h.Type)
	if refused != nil {
		return nil, refused
	}
	if h.Offset < 0 {
		h.Offset = v.QueueOffset()
	}
	return []rpc.Field{field("consumerGroup", m.group), field("topic", topic), number("queueId", h.QueueID),
		field("extraInfo", h.String()), number("offset", h.Offset)}, l.unreadable
}

func (p *place) acknowledge(acks [][]rpc.Field) error {
	for _, fields := range acks {
		if _, err := p.client.Start(wire.AckMessage, fields, nil); err != nil {
			return notAcknowledged(err)
		}
	}
	var refusal *admin.Refusal
	for range acks {
		f, err := p.client.Next()
		if err != nil {
			return notAcknowledged(err)
		}
		if f.Code != service.CodeSuccess {
			refusal = refusalOf(f)
		}
	}
	if refusal != nil {
		return notAcknowledged(refusal)
	}
	return nil
}

func notAcknowledged(err error) error {
	return fmt.Errorf("some of what was printed last is not acknowledged, and will come again: %w", err)
}
