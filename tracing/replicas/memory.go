package replicas

import (
	"path/filepath"

	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/ship"
)

// Memory describes a trail that is only in this process. Each start derives it again from the logs and the journals.
type Memory struct {
	Bytes int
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
	r.store, err = clickhouse.OpenInMemory(t.withSettings(clickhouse.Options{}),
		clickhouse.Memory{Bytes: t.o.Memory.Bytes, Node: t.o.Node, Flush: r.flush})
	t.replicas, t.store, r.queries = []*replica{r}, r.store, r.store
	return err
}

// memoryShipping returns the options of a broker group's shipper that are particular to a trail in memory.
func (t *Set) memoryShipping() ship.Options {
	return ship.Options{
		FS:         vfs.NewMem(), // a checkpoint must not outlive the rows
		Rebuilds:   true,
		Release:    func(uint64) {}, // the next start needs the journal, which has a size limit of its own
		BlockBytes: t.o.Memory.Bytes / blocksInMemory,
	}
}
