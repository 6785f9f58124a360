package service

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// A group keeps its old offsets when it changes to broadcasting, but they must not count as a backlog. A replica learns the model
// from heartbeats, and forgets it when it restarts. The leader therefore keeps a note for each such group.

// NoteModel records whether a heartbeat says that a group broadcasts. If that fails, the next heartbeat tries again.
func (s *Admin) NoteModel(ctx context.Context, group string, broadcasts bool) {
	noted := &s.inspect.broadcasters
	switch {
	case !broadcasts:
		_ = noted.remove(ctx, group)
	case s.store.Offsets.HasGroup(group) && !s.inspect.lastBroadcast(&inspect.Group{Name: group}):
		_ = noted.put(ctx, group, note{AtMillis: time.Now().UnixMilli()})
	}
}

// lastBroadcast reports whether an offline group was broadcasting when it was last online. Any later sign of another consumer
// overrides the note, because gRPC consumers and older leaders do not remove it.
func (s *Inspect) lastBroadcast(g *inspect.Group) bool {
	n, noted := s.broadcasters.all()[g.Name]
	if !noted || g.Online || g.LastSeen > n.AtMillis && !g.Broadcasts() {
		return false
	}
	return !slices.ContainsFunc(s.store.Offsets.Group(g.Name), func(c offset.Saved) bool { return c.AtMicros/1000 > n.AtMillis })
}
