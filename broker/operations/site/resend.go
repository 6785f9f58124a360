package site

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of LostMessage.State.
const (
	StateMissing = "missing"
	StatePresent = "present" // the producer or an earlier command has sent it to the primary again
	StateResent  = "resent"
	StateSkipped = "skipped" // it was withdrawn
	StateFailed  = "failed"
)

// A Resender looks for lost messages at the primary, and sends them there.
type Resender struct {
	groups  []string
	leaders map[string]*rpc.Client
	failed  map[string]bool // the queues in which a send has failed; later messages must not overtake it
}

// Resender connects to the primary's leaders.
func (s *Survey) Resender() (*Resender, error) {
	if !s.Serving() {
		return nil, fmt.Errorf("a broker group has no leader at site %s%s", s.Primary, s.failures(s.Primary))
	}
	groups, err := (&admin.Client{Addr: s.at(s.Primary)[0].Addr}).Groups(nil)
	r := &Resender{leaders: map[string]*rpc.Client{}, failed: map[string]bool{}}
	for _, g := range groups {
		for _, m := range g.Members {
			if m.ID == cmp.Or(g.Leader, g.Member) {
				r.groups, r.leaders[g.Name] = append(r.groups, g.Name), new(admin.BrokerAt(m.Addr, admin.DefaultTimeout))
			}
		}
	}
	if err == nil && len(r.groups) < len(groups) {
		err = fmt.Errorf("site %s is electing a leader; try again", s.Primary)
	}
	return r, err
}

// Close closes the connections.
func (r *Resender) Close() {
	for _, k := range r.leaders {
		k.Close()
	}
}

// Handle sets m.State, and with send sends the message if it is missing. A rejection is reported in m.
func (r *Resender) Handle(m *LostMessage, send bool) error {
	if m.Kind == KindWithdrawn {
		m.State = StateSkipped
		return nil
	}
	found, err := r.find(m)
	queue := fmt.Sprint(m.Group, "/", m.Topic, "/", m.Queue)
	switch {
	case err != nil:
		return fmt.Errorf("look up message %s at the primary: %w", m.ID, err)
	case found:
		m.State = StatePresent
	case !send:
		m.State = StateMissing
	case r.failed[queue]:
		m.State, m.Error = StateFailed, "an earlier message of its queue was rejected"
	default:
		f, err := cmp.Or(r.leaders[m.Group], r.leaders[r.groups[0]]).Do(wire.SendMessage, m.sendFields(), m.view.Body())
		if err != nil {
			return fmt.Errorf("resend message %s: %w; repeat this command to continue", m.ID, err)
		}
		if m.State = StateResent; f.Code != service.CodeSuccess {
			m.State, m.Error, r.failed[queue] = StateFailed, string(f.Remark), true
		}
	}
	return nil
}

// find reports whether any broker group has a message with m's ID, topic and body.
func (r *Resender) find(m *LostMessage) (bool, error) {
	topics := []string{m.Topic}
	if m.Kind != KindNormal {
		topics = append(topics, timer.WheelTopic, timer.ScheduleTopic)
	}
	if m.Kind == KindUndecided {
		topics = append(topics, string(m.view.Topic()))
	}
	for _, group := range r.groups {
		for _, topic := range topics {
			f, err := r.leaders[group].Do(wire.QueryMessage, []rpc.Field{{Name: "topic", Value: topic}, {Name: "key", Value: m.ID},
				{Name: "_UNIQUE_KEY_QUERY", Value: "true"}}, nil)
			if err != nil {
				return false, err
			}
			if f.Code != service.CodeSuccess && f.Code != service.CodeQueryNotFound {
				return false, &admin.BrokerError{Code: int(f.Code), Text: string(f.Remark)}
			}
			for rest := f.Body; len(rest) > 0; {
				v, err := message.Parse(rest)
				if err != nil || string(v.Destination()) == m.Topic && bytes.Equal(v.Body(), m.view.Body()) {
					return err == nil, err
				}
				rest = rest[len(v):]
			}
		}
	}
	return false, nil
}

// sendFields returns the header that sends m with its original ID, queue and due time.
func (m *LostMessage) sendFields() []rpc.Field {
	v := m.view
	props := message.Without(slices.Clone(v.Properties()), message.PropUniqKey, message.PropRealTopic, message.PropRealQueueID,
		message.PropTimerOutMillis, message.PropTxnClient, message.PropCluster, message.PropMsgRegion, message.PropTraceOn)
	switch m.Kind {
	case KindCommitted:
		props = message.Without(props, message.PropTranMsg)
	case KindScheduled, KindNormal:
		props = message.Without(props, message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMillis,
			message.PropTimerDeliverMillis)
	}
	if m.Kind == KindScheduled {
		props = message.AppendProperty(props, message.PropTimerDeliverMillis,
			string(message.Property(v.Properties(), message.PropTimerOutMillis)))
	}
	queue := m.Queue
	if message.IsLite(queue) {
		queue = 0
	}
	return []rpc.Field{
		{Name: "producerGroup", Value: trail.ResendProducer},
		{Name: "topic", Value: m.Topic}, {Name: "queueId", Value: strconv.Itoa(int(queue))},
		admin.Number("sysFlag", int(v.SysFlag())), admin.Number("flag", int(v.Flag())), admin.Number("bornTimestamp", v.BornTime()),
		{Name: "properties", Value: string(message.AppendProperty(props, message.PropUniqKey, m.ID))},
	}
}
