package clickhouse

import "github.com/contrailmq/contrail/tracing/trail"

// Block collects rows in ClickHouse's Native format. It implements trail.Block.
type Block struct {
	messages    *messages
	deliveries  *deliveries
	settlements *settlements
	steps       *steps
	events      *events
	tables      [5]*table
}

// NewBlock returns an empty block.
func NewBlock() *Block {
	b := &Block{newMessages(), newDeliveries(), newSettlements(), newSteps(), newEvents(), [5]*table{}}
	b.tables = [5]*table{&b.messages.table, &b.deliveries.table, &b.settlements.table, &b.steps.table,
		&b.events.table}
	return b
}

// Message adds a row for the messages table.
func (b *Block) Message(m *trail.StoredMessage) { b.messages.add(m) }

// Delivery adds a row for the deliveries table for each offset bucket that d touches.
func (b *Block) Delivery(d *trail.StoredDelivery) { b.deliveries.add(d) }

// Settlement adds a row for the settlements table for each offset bucket that s touches.
func (b *Block) Settlement(s *trail.StoredSettlement) { b.settlements.add(s) }

// Step adds a row for the steps table.
func (b *Block) Step(s *trail.StoredStep) { b.steps.add(s) }

// Event adds a row for the happenings table.
func (b *Block) Event(h *trail.Event) { b.events.add(h) }

// Rows returns the number of rows. A range counts once for each offset bucket that it touches.
func (b *Block) Rows() (n int) {
	for _, t := range b.tables {
		n += t.rows
	}
	return n
}

// Bytes returns the approximate memory use of the block.
func (b *Block) Bytes() (n int) {
	for _, t := range b.tables {
		n += t.size()
	}
	return n
}

// Reset empties the block but keeps its buffers.
func (b *Block) Reset() {
	for _, t := range b.tables {
		t.reset()
	}
}
