package replicas

import (
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/ship"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Memory describes a trail that is only in this process. Each start derives it again from the logs and the journals.
type Memory struct {
	Bytes   int
	Started time.Time // before the node accepted its first message
	// NodeName is set in a cluster. The trail has only what this node's replicas and journals have, so Options.Cluster must be nil.
	NodeName func(node uint64) string
}

// blocksInMemory is the least number of blocks that fill the memory, because it drops whole blocks.
const blocksInMemory = 64

// HasEngineData reports whether an embedded engine has stored a trail in a trail's directory, or a restore has left one for it.
func HasEngineData(dir string) bool {
	return exists(filepath.Join(dir, engineDirName)) || exists(filepath.Join(dir, RestoredDir))
}

// openMemory is openReplicas for a trail in memory.
func (t *Set) openMemory() (err error) {
	r := newReplica()
	m := clickhouse.Memory{Bytes: t.o.Memory.Bytes, Node: t.o.Node, Flush: r.flush}
	if t.o.HadRows {
		m.RebuiltMicros = t.o.Memory.Started.UnixMicro()
	}
	r.store, err = clickhouse.OpenInMemory(t.withSettings(clickhouse.Options{}), m)
	t.replicas, t.store, r.queries = []*replica{r}, r.store, r.store
	return err
}

// memoryShipping returns the options of a broker group's shipper that are particular to a trail in memory.
func (t *Set) memoryShipping(g *BrokerGroup) ship.Options {
	return ship.Options{
		Tee:        t.o.Memory.newRows(t.tee, g),
		Shipped:    telemetry.Shipped,
		FS:         vfs.NewMem(), // a checkpoint must not outlive the rows
		Rebuilds:   true,
		Release:    func(uint64) {}, // the next start needs the journal, which limits its own size
		BlockBytes: t.o.Memory.Bytes / blocksInMemory,
	}
}

// newRows returns a sink that passes on only the rows that no earlier process and no other node has derived. to may be nil.
func (m *Memory) newRows(to trail.Sink, g *BrokerGroup) trail.Sink {
	if to == nil {
		return nil
	}
	return &newRows{to: to, since: m.Started.UnixMicro(), leads: g.Leads}
}

type newRows struct {
	to    trail.Sink
	since int64
	leads func() bool // every replica derives the rows of the log
}

func (n *newRows) Message(m *trail.StoredMessage) {
	if m.AppendedMicros >= n.since && n.leads() {
		n.to.Message(m)
	}
}

func (n *newRows) Settlement(s *trail.StoredSettlement) {
	if s.AtMicros >= n.since && n.leads() {
		n.to.Settlement(s)
	}
}

func (n *newRows) Step(s *trail.StoredStep) {
	if s.RecordedMicros >= n.since && n.leads() {
		n.to.Step(s)
	}
}

func (n *newRows) Delivery(d *trail.StoredDelivery) {
	if d.SentMicros >= n.since {
		n.to.Delivery(d)
	}
}

func (n *newRows) Event(e *trail.Event) {
	if e.AtMicros >= n.since {
		n.to.Event(e)
	}
}
