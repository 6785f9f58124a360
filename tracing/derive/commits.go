package derive

import (
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// committed derives an offset commit, which acknowledges the range since the previous commit. A
// commit that only records the group's starting offset acknowledges nothing.
func (d *Deriver) committed(o *entry.Offset) error {
	if o.IsInitial() {
		return d.startOffset(o)
	}
	if o.Client == entry.Shared { // each message was finished by whichever client received it last
		anonymous := *o
		anonymous.Client = ""
		o = &anonymous
	}
	return d.moveOffset(o, fate.Acknowledged)
}

// startOffset records the offset at which a group starts consuming a queue. If that offset is positive and no earlier
// progress is known, it emits a settlement with fate.Began for the range before it.
func (d *Deriver) startOffset(o *entry.Offset) error {
	p := d.progress(o.Topic, o.Group, o.QueueID)
	first := p.committed < 0 && p.acked < 0 && o.Offset > 0
	p.committed = o.Offset
	if first {
		d.settle(o.Topic, o.Group, o.Initiator(), o.QueueID, o.AtMicros/1000, fate.Began, unknown, o.Offset)
		d.out.Settlement(&d.settled)
	}
	return nil
}

// reset derives an offset reset. The offsets that it skips were not consumed.
func (d *Deriver) reset(o *entry.Offset) error { return d.moveOffset(o, fate.Reset) }

func (d *Deriver) moveOffset(o *entry.Offset, kind fate.Kind) error {
	p := d.progress(o.Topic, o.Group, o.QueueID)
	if o.Offset == p.committed {
		return nil
	}
	from := p.committed
	switch {
	case from > o.Offset:
		kind, from = fate.Rewound, o.Offset
	case from < 0 && kind == fate.Acknowledged && p.first >= 0 && p.first <= o.Offset:
		from = p.first // a first commit covers the range from the first delivery
	}
	again := from
	if from >= 0 {
		again = min(max(p.acked, from), o.Offset)
	}
	s := &d.settled
	s.Broker, s.Topic, s.QueueID, s.From, s.To, s.Group = d.o.Broker, o.Topic, o.QueueID, from, o.Offset, o.Group
	s.Outcome, s.Client, s.Node, s.AtMicros, s.Position = kind.Outcome(), o.Client, d.leader, d.logTime(o.AtMicros), d.record.Pos
	s.AgainTo = again
	p.committed = o.Offset
	p.acked = max(p.acked, o.Offset)
	d.out.Settlement(s)
	return nil
}

// logTime converts a time of the leader's clock to that of the log, which stands still while the clock is behind it.
// Otherwise an acknowledgment would seem to precede its message.
func (d *Deriver) logTime(micros int64) int64 {
	if d.standsStill && micros < d.entryMicros-fate.ClockSlack {
		return d.entryMicros
	}
	return micros
}
