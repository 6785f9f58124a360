package review

import (
	"maps"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// late lists the messages that were stored in the range and waited too long.
func (l *lister) late() error {
	groupsOf := map[string][]string{}
	for key := range l.readers {
		groupsOf[key.topic] = append(groupsOf[key.topic], key.group)
	}
	for i := range l.query.Topics {
		t := &l.query.Topics[i]
		groupsOf[t.Name] = append(groupsOf[t.Name], t.Groups...)
	}
	for _, ref := range l.sortedQueues() {
		q := l.queues[ref]
		if q.stored.To == 0 {
			continue
		}
		ledgers := map[string]*ledger{}
		for _, group := range slices.Sorted(slices.Values(groupsOf[ref.Topic])) {
			switch reading := l.readers[reader{group, ref.Topic}]; {
			case l.skips(group, ref.Topic):
			case l.broadcasts(group):
				l.note("broadcasting", "group", group)
			case reading != nil && reading.delivered && l.unacknowledged(group):
				l.note("no-acknowledgements", "group", group)
			case reading == nil || !reading.delivered:
				l.note("inactive", "group", group, "topic", ref.Topic)
			case q.ledgers[group] == nil:
				ledgers[group] = &ledger{}
			default:
				ledgers[group] = q.ledgers[group]
			}
		}
		if err := l.lateIn(ref, q, ledgers); err != nil {
			return err
		}
	}
	return nil
}

func (l *lister) lateIn(ref trail.QueueRef, q *queue, ledgers map[string]*ledger) error {
	// The messages after end cannot have waited long enough yet.
	end := q.storedSince(l.ReadToMicros-l.LateMicros, q.stored.To)
	var wanted offsets
	for _, ledger := range ledgers {
		slices.SortFunc(ledger.slow, byOffset)
		_, doubtful := ledger.onTime.split(q.stored.From, end)
		for _, r := range doubtful {
			wanted.add(r.From, r.To)
		}
	}
	groups := slices.Sorted(maps.Keys(ledgers))
	_, err := l.lookUp(ref, wanted, l.FromMicros, func(m *trail.Message) error {
		for _, group := range groups {
			if effect, late := l.lateFor(group, ledgers[group], m); late {
				if err := l.add(m, effect); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return err
}

// lateFor reports whether a message is known to have been late for a group.
func (l *lister) lateFor(group string, ledger *ledger, m *trail.Message) (Message, bool) {
	if ledger.onTime.has(m.QueueOffset) {
		return Message{}, false
	}
	effect := Message{Effect: Late, Group: group, AtMicros: m.AppendedMicros, Times: 1}
	until, reading := ledger.settledAt(m.QueueOffset), l.readers[reader{group, m.Topic}]
	if until == 0 {
		// A group that started later may never have been meant to read this message.
		startedLater := len(ledger.delivered) == 0 && len(ledger.settled) == 0 && reading.since > m.AppendedMicros
		if startedLater || ledger.passed(m.QueueOffset) {
			return Message{}, false
		}
		until, effect.Pending = l.ReadToMicros, true
		if deleted := l.deleted[group]; deleted > 0 {
			until, effect.Pending = deleted, false
		}
	}
	effect.WaitedMicros = until - m.AppendedMicros
	// A gap in the log could hide an earlier acknowledgment. The gap is reported separately.
	need := trail.Need{Broker: m.Broker, Source: trail.SourceLog, FromMicros: m.AppendedMicros, ToMicros: until}
	if effect.WaitedMicros <= l.LateMicros || !l.past.Coverage.Prove(need).Holds() {
		return Message{}, false
	}
	wanted, known := ledger.wants(m, reading.subscription)
	if !known {
		l.note("filter-unknown", "group", group, "topic", m.Topic)
	}
	return effect, wanted && known
}
