package clickhouse

import (
	"context"
	"sync"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A snapshot is the rows that one question sees. All its scans use the same view, so the result of one can narrow the next.
// Its scope applies to every table that they name, and to the rows in memory. read.go has the scans, and query.go runs other SQL.
type snapshot struct {
	*Store
	scope trail.Scope
	// storedOnly leaves out the rows that the shippers have in memory. An embedded engine then has those rows written first.
	storedOnly bool
	rows       *takenView
}

// A takenView holds the view of a snapshot. The first scan takes it, because some questions need none.
type takenView struct {
	sync.Mutex
	view *view
}

// view returns the snapshot's view. The questions of a pinned request share theirs for a few seconds.
func (s *snapshot) view(ctx context.Context) (*view, error) {
	s.rows.Lock()
	defer s.rows.Unlock()
	if s.rows.view != nil {
		return s.rows.view, nil
	}
	key := sharedKey{name: "view", store: s.target(ctx), storedOnly: s.storedOnly}
	v, err := trail.Shared(ctx, key, func() (*view, error) { return s.nextView(ctx) })
	if err == nil {
		s.rows.view = v
	}
	return v, err
}

// renew makes the next scan take a new view. Nothing that earlier scans have returned may narrow it.
func (s *snapshot) renew(ctx context.Context) {
	trail.Refresh(ctx)
	s.rows.Lock()
	defer s.rows.Unlock()
	s.rows.view = nil
}

// unrestricted returns a snapshot of the same rows that sees all topics and groups, and masks as s does. It is for queries whose
// results describe only the cluster, and would be wrong without the rows of all topics.
func (s *snapshot) unrestricted() *snapshot {
	all := *s
	all.scope.Names = nil
	return &all
}

// ofReports returns a snapshot for scans of attemptRows. It does not contact the shippers, which have none of those.
func (s *snapshot) ofReports() *snapshot {
	if s.memory != nil { // it drops reports along with the other rows, so they must come from the same view
		return s
	}
	stored := *s
	stored.rows = &takenView{view: &view{}}
	return &stored
}
