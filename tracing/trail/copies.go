package trail

import (
	"strings"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Values of Message.Timing, which describes the role of a stored copy in scheduled or transactional
// delivery.
const (
	TimingParked = "parked" // waits in a parking topic until it is due
	// parked again by the broker, before retention could delete the previous parked copy
	TimingRolled = "rolled"
	TimingFired  = "fired" // stored in its real topic because it became due

	TimingHalf      = "half"      // waits in the half topic for the producer to commit or roll back
	TimingDiscarded = "discarded" // an undecided half message that was moved to DiscardTopic
)

// Parking topics. ScheduleTopic holds messages with a delay level, and WheelTopic those with any
// other due time.
const (
	ScheduleTopic = "SCHEDULE_TOPIC_XXXX"
	WheelTopic    = "rmq_sys_wheel_timer"
)

// Internal topics for transactional messages.
const (
	HalfTopic    = "RMQ_SYS_TRANS_HALF_TOPIC"
	DiscardTopic = "TRANS_CHECK_MAX_TIME_TOPIC"
)

// IsParkingTopic reports whether the topic holds messages until they are due.
func IsParkingTopic(topic string) bool { return topic == ScheduleTopic || topic == WheelTopic }

// Prefixes of a consumer group's retry and dead-letter topics.
const (
	RetryPrefix = "%RETRY%"
	DeadPrefix  = "%DLQ%"
)

// Parked reports whether the copy was stored in a parking topic.
func (m *Message) Parked() bool { return m.Timing == TimingParked || m.Timing == TimingRolled }

// Hidden reports whether the copy is in an internal topic that consumers do not read.
func (m *Message) Hidden() bool {
	return m.Parked() || m.Timing == TimingHalf || m.Timing == TimingDiscarded
}

// Committed reports whether the copy was created by committing a half message. Retries and dead
// letters of such a copy keep the commit flag, but are excluded.
func (m *Message) Committed() bool {
	return m.SysFlag&message.FlagTxMask == message.FlagTxCommit && m.Owner() == ""
}

// Destination returns the topic that the copy is in or, for a hidden copy, the topic that it is
// destined for.
func (m *Message) Destination() string {
	if m.Hidden() {
		return m.RealTopic
	}
	return m.Topic
}

// UserTopic returns the topic by which users know the message. For a retry or dead letter, that is
// the topic from which the group consumed it.
func (m *Message) UserTopic() string {
	if m.OriginTopic != "" {
		return m.OriginTopic
	}
	return m.Destination()
}

// Owner returns the consumer group that a retry or dead letter belongs to, or "" for other copies.
func (m *Message) Owner() string {
	if m.PopGroup != "" {
		return m.PopGroup
	}
	to := m.Destination()
	if g, ok := strings.CutPrefix(to, RetryPrefix); ok {
		return g
	}
	if g, ok := strings.CutPrefix(to, DeadPrefix); ok {
		return g
	}
	return ""
}

// PropOriginGroup is RocketMQ's property for the consumer group that popped a retried message.
const PropOriginGroup = "ORIGIN_GROUP"

const typeLite = "lite" // Message.Type of messages in lite topics

// ResolvePopGroup validates PopGroup, which the caller set from the ORIGIN_GROUP property. If the
// copy is in that group's pop retry topic (%RETRY%group+topic or %RETRY%group_topic), it fills in
// OriginTopic. Otherwise it clears PopGroup, because the property survives when a consumer forwards
// a retry to another topic. The exception is a dead letter that was resent to its lite topic, which
// still belongs to the group.
func (m *Message) ResolvePopGroup() {
	if m.PopGroup == "" || m.Type == typeLite && m.ResentFrom != "" && m.UserTopic() == m.Topic {
		return
	}
	rest, ok := strings.CutPrefix(m.Topic, RetryPrefix)
	if ok {
		rest, ok = strings.CutPrefix(rest, m.PopGroup)
	}
	if !ok || len(rest) < 2 || rest[0] != '+' && rest[0] != '_' {
		m.PopGroup = ""
	} else if m.OriginTopic == "" {
		m.OriginTopic = rest[1:]
	}
}

// MayBeResent reports whether the copy can be a resent dead letter or a reopened transaction. Any other copy has merely inherited
// the properties of one.
func (m *Message) MayBeResent() bool {
	return m.Topic == HalfTopic || m.ReconsumeTimes == 0 && m.Owner() != "" && !m.Dead()
}

// TransactionTiming returns the timing of a copy in HalfTopic or DiscardTopic, and "" for other copies.
func (m *Message) TransactionTiming() string {
	switch {
	case m.RealTopic == "":
	case m.Topic == HalfTopic:
		return TimingHalf
	case m.Topic == DiscardTopic:
		return TimingDiscarded
	}
	return ""
}

// In reports whether the copy is in the offsets [from, to) of a queue. An empty broker group name on either side
// matches any, because rows of earlier versions have none.
func (m *Message) In(broker, topic string, queue int32, from, to int64) bool {
	return topic == m.Topic && queue == m.QueueID && from <= m.QueueOffset && m.QueueOffset < to &&
		(broker == m.Broker || broker == "" || m.Broker == "")
}

// Replay returns the ID of the replay that stored the copy, or "" if none did.
func (m *Message) Replay() string {
	id, _ := message.ReplayOf(m.ResentChange)
	return id
}

// Dead reports whether the copy is a dead letter.
func (m *Message) Dead() bool { return strings.HasPrefix(m.Topic, DeadPrefix) }

// LateMicros returns how long after its due time a fired copy was stored. It returns 0 for other copies.
func (m *Message) LateMicros() int64 {
	if m.Timing != TimingFired {
		return 0
	}
	return max(0, m.AppendedMicros-m.DueMicros)
}

// NotFor reports whether a range of a queue holds copies of the message and all of them belong to
// other groups. That happens when another group's dead letter is resent to a lite topic: the given
// group skips it.
func (l *Lifecycle) NotFor(group, broker, topic string, queue int32, from, to int64) bool {
	others := false
	for i := range l.Messages {
		m := &l.Messages[i]
		if m.Topic != topic || m.QueueID != queue || broker != "" && m.Broker != broker || m.QueueOffset < from ||
			m.QueueOffset >= to {
			continue
		}
		if m.Type != typeLite || m.ResentFrom == "" || m.Owner() == group {
			return false
		}
		others = true
	}
	return others
}
