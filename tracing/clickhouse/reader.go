package clickhouse

import "github.com/contrailmq/contrail/tracing/trail"

// A Reader implements trail.Reader within a scope. It holds no rows: each question takes its own snapshot.
type Reader struct {
	*Store
	scope      trail.Scope
	storedOnly bool // as in snapshot
}

var _ trail.Reader = (*Reader)(nil)

// Read returns a Reader for a scope. It is cheap enough to call for each request.
func (s *Store) Read(scope trail.Scope) *Reader { return &Reader{Store: s, scope: scope} }

// all returns the Reader for the store's own queries, such as those of a backup. They leave out the shippers' rows.
func (s *Store) all() *Reader {
	return &Reader{Store: s, scope: trail.Everything, storedOnly: s.memory == nil} // a store in memory has no other rows
}

// own returns a snapshot for those queries.
func (s *Store) own() *snapshot { return s.all().snapshot() }

// Each subject of questions has a type, whose methods are the steps of its answers. It embeds the one subject that it builds on, so a
// step cannot use those of the subjects beside or above it.
type (
	evidence   struct{ *snapshot }  // which rows are missing: shipping, leaders and gaps
	index      struct{ evidence }   // the indexes of keys and business IDs, and the sums by minute
	lifecycles struct{ index }      // all records of some messages, with their handlers' reports
	searches   struct{ lifecycles } // the messages that match a query, also for a replay
	ledgers    struct{ index }      // one group's records of one topic, in bulk
	histories  struct{ index }      // all groups' records of a past range
	samples    struct{ index }      // samples of messages, and the keys of flows
	sums       struct{ index }      // rates, traffic and events
)

func (reader *Reader) snapshot() *snapshot {
	return &snapshot{Store: reader.Store, scope: reader.scope, storedOnly: reader.storedOnly, rows: &takenView{}}
}

func (reader *Reader) evidence() evidence     { return evidence{reader.snapshot()} }
func (reader *Reader) index() index           { return index{reader.evidence()} }
func (reader *Reader) lifecycles() lifecycles { return lifecycles{reader.index()} }
func (reader *Reader) searches() searches     { return searches{reader.lifecycles()} }
func (reader *Reader) ledgers() ledgers       { return ledgers{reader.index()} }
func (reader *Reader) histories() histories   { return histories{reader.index()} }
func (reader *Reader) samples() samples       { return samples{reader.index()} }
func (reader *Reader) sums() sums             { return sums{reader.index()} }
