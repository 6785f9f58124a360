package clickhouse

import "github.com/contrailmq/contrail/tracing/trail"

// A Reader runs queries on a Store within a scope, which applies to every table that they name and to the rows in memory.
type Reader struct {
	*Store
	scope trail.Scope
	// storedOnly makes it leave out the rows that the shippers have in memory. An embedded engine then has those rows written first.
	storedOnly bool
	fixed      *view // if not nil, all queries use this view
}

var _ trail.Reader = (*Reader)(nil)

// Read returns a Reader for a scope. It is cheap enough to call for each request.
func (s *Store) Read(scope trail.Scope) *Reader { return &Reader{Store: s, scope: scope} }

// all returns the Reader for the store's own queries, such as those of a backup.
func (s *Store) all() *Reader { return s.Read(trail.Everything).onlyStored() }

// unrestricted returns a Reader that sees all topics and groups, and masks as s does. It is for queries whose results describe only
// the cluster, and would be wrong without the rows of all topics.
func (s *Reader) unrestricted() *Reader {
	r := *s
	r.scope.Names = nil
	return &r
}

// ofReports returns a Reader for scans of attemptRows. It does not contact the shippers, which have none of those.
func (s *Reader) ofReports() *Reader {
	if s.memory != nil { // it drops reports along with the other rows, so they must come from the same view
		return s
	}
	r := *s
	r.fixed = &view{}
	return &r
}

// onlyStored returns a Reader that ignores the rows in memory. Use it for queries that run entirely in ClickHouse, if
// the caller reports their coverage itself or does not need it.
func (s *Reader) onlyStored() *Reader {
	if s.memory != nil { // a second view could lack rows that the first has reported as covered
		return s
	}
	r := *s
	r.storedOnly, r.fixed = true, nil
	return &r
}
