package derivetest

import "github.com/contrailmq/contrail/tracing/trail"

// Rows is a Block that keeps copies of its rows.
type Rows struct {
	Messages    []trail.StoredMessage
	Deliveries  []trail.StoredDelivery
	Settlements []trail.StoredSettlement
	Steps       []trail.StoredStep
	Happenings  []trail.Event
}

// Rows implements trail.Block.
func (r *Rows) Rows() int {
	return len(r.Messages) + len(r.Deliveries) + len(r.Settlements) + len(r.Steps) + len(r.Happenings)
}

// Bytes implements trail.Block.
func (r *Rows) Bytes() int { return 200 * r.Rows() }

// Reset implements trail.Block.
func (r *Rows) Reset() { *r = Rows{} }

// Message implements trail.Sink.
func (r *Rows) Message(m *trail.StoredMessage) { r.Messages = append(r.Messages, *m.Clone()) }

// Delivery implements trail.Sink.
func (r *Rows) Delivery(d *trail.StoredDelivery) { r.Deliveries = append(r.Deliveries, *d.Clone()) }

// Settlement implements trail.Sink.
func (r *Rows) Settlement(s *trail.StoredSettlement) {
	r.Settlements = append(r.Settlements, *s.Clone())
}

// Step implements trail.Sink.
func (r *Rows) Step(s *trail.StoredStep) { r.Steps = append(r.Steps, *s.Clone()) }

// Event implements trail.Sink.
func (r *Rows) Event(h *trail.Event) { r.Happenings = append(r.Happenings, *h.Clone()) }
