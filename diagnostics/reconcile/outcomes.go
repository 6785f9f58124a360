package reconcile

import (
	"context"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Stored identifies a message of the topic that the caller has found in the trail.
type Stored struct {
	Position
	id, tag          string
	stored, position int64
}

// StoredOf returns the identity of a message.
func StoredOf(m *trail.Message) Stored {
	return Stored{Position{m.Broker, m.QueueID, m.QueueOffset}, m.ID, m.Tag, m.AppendedMicros, m.Position}
}

// Outcomes returns the outcome of each message, in the same order. That of a message outside the period is unknown.
func (r *Reconciliation) Outcomes(ctx context.Context, messages []Stored) ([]Outcome, error) {
	fates, hits := make([]Fate, len(messages)), make([]hit, 0, len(messages))
	for i, m := range messages {
		fates[i].Outcome = Outcome{Row: Unknown, Reason: Unrecorded}
		if r.contains(&trail.Message{Broker: m.Broker, QueueID: m.QueueID, QueueOffset: m.Offset}) {
			hits = append(hits, hit{m.Position, &fates[i], m.id, m.tag, m.stored, m.position, Outcome{}})
		}
	}
	if err := r.judgeHits(ctx, hits); err != nil {
		return nil, err
	}
	for i := range hits {
		hits[i].fate.Outcome = hits[i].outcome
	}
	outcomes := make([]Outcome, len(fates))
	for i := range fates {
		outcomes[i] = fates[i].Outcome
	}
	return outcomes, nil
}
