package verdict

import (
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Roles of a stored copy.
const (
	RoleSent      = "sent"
	RoleScheduled = "scheduled" // stored until its delivery time
	RoleFired     = "fired"     // stored in its topic when it became due
	RoleHalf      = "half"      // stored until the producer ends the transaction
	RoleCommitted = "committed" // stored in its topic when its transaction was committed
	RoleDiscarded = "discarded" // moved to the discard topic because the transaction never ended
	RoleRetry     = "retry"
	RoleDead      = "dead"
	RoleResent    = "resent"   // a dead letter that was resent to its group
	RoleReplayed  = "replayed" // stored for one group by a replay
)

// States of a scheduled or half copy.
const (
	CopyUndecided  = "undecided"
	CopyCommitted  = "committed"
	CopyRolledBack = "rolled-back"
	CopyDiscarded  = "discarded"

	CopyWaits     = "waits"
	CopyOverdue   = "overdue" // it is due, but the trail has no fired copy yet
	CopyFired     = "fired"
	CopyCancelled = "cancelled"
	CopyRolled    = "rolled" // a newer scheduled copy replaced it

	CopyUnknown = "unknown" // the record of its outcome may be missing
)

// A Copy is one stored copy of a message.
type Copy struct {
	// Position is the copy's position in the log.
	Position int64 `json:"position"`
	// From is the position of the copy that it was derived from. It is 0 if a producer sent it, or if that copy is not
	// recorded.
	From int64 `json:"from"`
	// Broker is the broker group that stores it.
	Broker string `json:"broker"`
	// Role is sent, scheduled, fired, half, committed, discarded, retry, dead, resent or replayed.
	Role string `json:"role"`
	// Group is the consumer group of a retry or dead letter.
	Group string `json:"group"`
	// Attempt is the delivery attempt that the copy is for, starting at 1.
	Attempt int `json:"attempt"`
	// Topic is the topic in which it is stored.
	Topic string `json:"topic"`
	// QueueID is its queue in that topic.
	QueueID int32 `json:"queueId"`
	// QueueOffset is its offset in that queue.
	QueueOffset int64 `json:"queueOffset"`
	// To is the destination topic of a scheduled or half copy. It is empty for other copies.
	To string `json:"to"`
	// AtMicros is when it was stored.
	AtMicros int64 `json:"atMicros"`
	// DueMicros is its scheduled delivery time, or 0.
	DueMicros int64 `json:"dueMicros"`
	// LateMicros is how long after that time a fired copy was stored.
	LateMicros int64 `json:"lateMicros"`
	// State is the outcome of a scheduled or half copy: waits, overdue, fired, cancelled, rolled, undecided, committed,
	// rolled-back, discarded or unknown. It is empty for other copies.
	State string `json:"state"`
	// By is the user who resent the dead letter or started the replay.
	By string `json:"by"`
	// Change lists the parts that were edited before resending. It is empty if there are none.
	Change string `json:"change"`
	// Send is the number of the send that it belongs to.
	Send int `json:"send"`
	// RoleText describes the role.
	RoleText string `json:"roleText"`
	// StateText describes the state.
	StateText string `json:"stateText"`
}

// Lineage returns the copies of a message ID, ordered by send and then by age.
func Lineage(life *trail.Lifecycle, nowMillis int64) []Copy {
	copies := []Copy{}
	for _, s := range Sends(life) {
		copies = append(copies, s.lineage(nowMillis)...)
	}
	return copies
}

func (s *Send) lineage(nowMillis int64) (copies []Copy) {
	life := &s.life
	for i := range life.Messages {
		m := &life.Messages[i]
		c := Copy{
			Position: m.Position, Broker: m.Broker, Role: roleOf(m), Group: m.Owner(), Attempt: int(m.ReconsumeTimes) +
				1, Topic: m.Topic, QueueID: m.QueueID,
			QueueOffset: m.QueueOffset, AtMicros: m.AppendedMicros, DueMicros: m.DueMicros, LateMicros: m.LateMicros(),
			From: parentOf(life.Messages[:i], m), By: m.ResentBy,
			Change: m.ResentChange, Send: s.Number,
		}
		switch {
		case m.Replay() != "":
			c.Change = ""
		case m.Parked():
			c.To, c.State = m.RealTopic, waitState(life, i, nowMillis)
		case m.Timing == trail.TimingHalf:
			c.To, c.State = m.RealTopic, halfState(life, m)
		}
		open := c.State == CopyWaits || c.State == CopyOverdue || c.State == CopyUndecided
		switch removal := life.Coverage.Removals.Of(m.Broker); {
		case !open:
		case !life.Coverage.Prove(trail.Need{Broker: m.Broker, Source: trail.SourceLog, FromMicros: m.AppendedMicros, Lag: trail.UsualLag}).Holds():
			c.State = CopyUnknown
		case removal != nil && removal.AtMicros == 0:
			c.State = CopyUnknown
		case removal != nil:
			c.State = CopyDiscarded
		}
		c.Localize(catalog.Locale{})
		copies = append(copies, c)
	}
	return copies
}

func roleOf(m *trail.Message) string {
	switch {
	case m.Dead():
		return RoleDead
	case m.Replay() != "":
		return RoleReplayed
	case m.Timing == trail.TimingHalf:
		return RoleHalf
	case m.ResentFrom != "":
		return RoleResent
	case m.Owner() != "":
		return RoleRetry
	case m.Parked():
		return RoleScheduled
	case m.Timing == trail.TimingFired:
		return RoleFired
	case m.Timing == trail.TimingDiscarded:
		return RoleDiscarded
	case m.Committed():
		return RoleCommitted
	}
	return RoleSent
}

// parentOf returns the position of the earlier copy that m was derived from, or 0 if there is none.
func parentOf(before []trail.Message, m *trail.Message) int64 {
	made := int64(0)
	for i := range before {
		b := &before[i]
		switch {
		case m.Timing == trail.TimingFired || m.Timing == trail.TimingRolled:
			if b.Parked() && sameWait(b, m) {
				made = b.Position
			}
		case m.ResentFrom != "":
			if b.OffsetID == m.ResentFrom {
				made = b.Position
			}
		case m.Owner() != "":
			if b.ReconsumeTimes < m.ReconsumeTimes && (b.Owner() == m.Owner() || b.Owner() == "") {
				made = b.Position
			}
		case m.Committed() || m.Timing == trail.TimingDiscarded:
			if b.Timing == trail.TimingHalf {
				made = b.Position
			}
		}
	}
	return made
}

// sameWait reports whether two copies belong to the same pending delivery.
func sameWait(a, b *trail.Message) bool {
	return a.Destination() == b.Destination() && a.ReconsumeTimes == b.ReconsumeTimes && a.Broker == b.Broker
}

// waitState returns the state of the scheduled copy at index i.
func waitState(life *trail.Lifecycle, i int, nowMillis int64) string {
	m := &life.Messages[i]
	for j := i + 1; j < len(life.Messages); j++ {
		if l := &life.Messages[j]; sameWait(m, l) && l.Timing == trail.TimingFired {
			return CopyFired
		} else if sameWait(m, l) && l.Timing == trail.TimingRolled {
			return CopyRolled
		}
	}
	if cancelOf(life, m) != nil {
		return CopyCancelled
	}
	if m.DueMicros <= nowMillis*1000 {
		return CopyOverdue
	}
	return CopyWaits
}

var halfStates = map[string]string{trail.StepCommit: CopyCommitted, trail.StepRollback: CopyRolledBack,
	trail.StepDiscard: CopyDiscarded}

// halfState returns the state of a half message.
func halfState(life *trail.Lifecycle, m *trail.Message) string {
	if end := endOfHalf(life, m); end != nil {
		return halfStates[end.Name]
	}
	return CopyUndecided
}

// cancelOf returns the step that canceled a scheduled copy, or nil.
func cancelOf(life *trail.Lifecycle, m *trail.Message) *trail.Step {
	for i := range life.Steps {
		if s := &life.Steps[i]; s.Name == trail.StepCancel && isOf(s, m) {
			return s
		}
	}
	return nil
}
