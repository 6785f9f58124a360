package derive

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/trail"
)

const sourceBroker = "broker"

const maxDueMillis = 9_999_999_999_999 // in Unix milliseconds (the year 2286); the same limit as the timer's

// timer derives a timer command. A fire command produces no row; it is kept to classify the
// messages in the same entry. A cancel command produces a step that has the parked copy's log
// position but no message ID, so queries match it by position.
func (d *Deriver) timer(k entry.Kind, body []byte) error {
	if k == entry.KindTimerFire {
		f, err := entry.DecodeTimerFire(body)
		d.fire = f
		return err
	}
	place, client, err := entry.DecodeTimerCancel(body)
	if err != nil {
		return err
	}
	d.step = trail.StoredStep{RecordedMicros: d.entryMicros, Step: trail.Step{
		Name: trail.StepCancel, Client: view(client), AtMicros: d.entryMicros, Status: statusOk, Source: sourceBroker,
		Position: d.record.Pos, Broker: d.o.Broker, Place: place.Pos,
	}}
	d.out.Step(&d.step)
	return nil
}

// timing classifies a copy as parked, fired, half or none of these, and clears the fields that do
// not apply. Properties alone are not enough, because retries and dead letters inherit the timer
// properties of earlier copies.
func (d *Deriver) timing(o entry.Origin) {
	m := &d.row.Message
	m.ResolvePopGroup()
	if m.OriginTopic != "" && m.Owner() == "" && !trail.IsParkingTopic(m.Topic) {
		m.OriginTopic = "" // a consumer forwarded a retry along with its properties
	}
	if !m.MayBeResent() {
		m.ResentFrom, m.ResentBy, m.ResentChange = "", "", "" // later retries inherit these properties from the resent copy
	}
	switch {
	case trail.IsParkingTopic(m.Topic) && m.RealTopic != "" && m.DueMicros > 0:
		m.Timing = trail.TimingParked
		if d.rolled && o.ProducerRef == 0 {
			m.Timing = trail.TimingRolled
		}
	case m.TransactionTiming() != "":
		m.Timing, m.DueMicros = m.TransactionTiming(), 0
	case d.isFired(m, o):
		m.Timing = trail.TimingFired
	default:
		m.RealTopic, m.RealQueueID, m.DueMicros = "", 0, 0
	}
	if m.OriginTopic != "" && m.Type == TypeDelay {
		m.Type = TypeNormal // retries use a delay level but are not delayed messages
	}
}

// isFired reports whether the copy was created by the entry's fire command rather than sent by a producer.
func (d *Deriver) isFired(m *trail.Message, o entry.Origin) bool {
	due := m.DueMicros / 1000
	return d.fire.To.Due > 0 && o.ProducerRef == 0 && m.Topic == m.RealTopic && due >= d.fire.From.Due &&
		due <= d.fire.To.Due
}

// dueMicros parses a due time in milliseconds and returns it in microseconds, or 0 if it is invalid.
func dueMicros(value []byte) int64 {
	due, err := strconv.ParseInt(view(value), 10, 64)
	if err != nil || due < 0 || due > maxDueMillis {
		return 0
	}
	return due * 1000
}

func queueID(value []byte) int32 {
	id, err := strconv.ParseInt(view(value), 10, 32)
	if err != nil {
		return 0
	}
	return int32(id)
}
