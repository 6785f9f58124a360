package service

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// groupSnapshot holds the backlog of every consumer group for the readers that want many groups at once: the console's
// lists, the metrics, the alerts and the ledger. Counting a backlog takes several lookups for each queue, and most groups
// of a large cluster are idle. A read therefore counts only the groups that shard.Changes names, those that read a
// topic that it names, and those whose figures can move without a recorded change.
//
// The rest of a group's description, such as its consumers and its pauses, is cheap, and is always read afresh.
type groupSnapshot struct {
	mu      sync.Mutex
	all     map[string]*countedGroup
	readers map[string]map[string]struct{} // the groups whose backlog depends on a topic, by topic
	watched map[string]*countedGroup       // those that are notable or moving, or were recently active
	lag     int64                          // the sum over all groups but the system's
}

// A countedGroup is the result of counting one group's backlog. It is replaced, never modified.
type countedGroup struct {
	lag, oldestWaiting, oldestReady, lastConsumed int64
	// queues has every row while the group is watched. Otherwise it has only the first row of each topic.
	queues []inspect.GroupQueue
	topics []string // on which the result depends, whether or not they exist

	system   bool
	notable  bool  // it has something to report even without traffic
	moving   bool  // it must be counted for every read
	activeAt int64 // time of the last commit or new consumer, in Unix ms
}

func (c *countedGroup) isWatched(now int64) bool {
	return c.notable || c.moving || now-c.activeAt < inspect.ActiveFor.Milliseconds()
}

// withoutDetail returns a copy of c that has one row for each topic.
func (c *countedGroup) withoutDetail() *countedGroup {
	brief := *c
	brief.queues = nil
	for i, row := range c.queues {
		if i == 0 || c.queues[i-1].Topic != row.Topic {
			brief.queues = append(brief.queues, row)
		}
	}
	return &brief
}

// updateLocked brings the snapshot up to date. The caller must hold s.snapshot.mu.
func (s *Inspect) updateLocked() {
	snap, now := &s.snapshot, time.Now().UnixMilli()
	stale := s.takeChangedLocked()
	for name, c := range snap.watched {
		if c.moving {
			stale[name] = struct{}{}
		} else if !c.isWatched(now) {
			snap.all[name] = c.withoutDetail()
			delete(snap.watched, name)
		}
	}
	for _, name := range s.store.Opts.Controls.GroupNames() { // pauses and rate limits are not in this group's log
		stale[name] = struct{}{}
	}
	for name := range stale {
		snap.replace(name, s.count(name, now), now)
	}
}

// takeChangedLocked returns the groups that the changes since the last call may have affected.
func (s *Inspect) takeChangedLocked() map[string]struct{} {
	snap, changes := &s.snapshot, &s.store.Changes
	groups, allGroups := changes.Groups.Take()
	topics, allTopics := changes.Topics.Take()
	if allGroups || allTopics {
		snap.all, snap.watched = map[string]*countedGroup{}, map[string]*countedGroup{}
		snap.readers, snap.lag = map[string]map[string]struct{}{}, 0
		groups = map[string]struct{}{}
		for _, name := range s.GroupNames() {
			groups[name] = struct{}{}
		}
		return groups
	}
	for topic := range topics {
		maps.Copy(groups, snap.readers[topic])
		if owner, ok := message.OwnerOf(topic); ok {
			groups[owner] = struct{}{}
		}
	}
	return groups
}

// replace stores a group's new count. c is nil if the group does not exist.
func (snap *groupSnapshot) replace(name string, c *countedGroup, now int64) {
	old := snap.all[name]
	delete(snap.all, name)
	delete(snap.watched, name)
	snap.lag += c.userLag() - old.userLag()
	if !slices.Equal(old.dependsOn(), c.dependsOn()) {
		snap.moveReader(name, old.dependsOn(), c.dependsOn())
	}
	switch {
	case c == nil:
	case c.isWatched(now):
		snap.all[name], snap.watched[name] = c, c
	default:
		snap.all[name] = c.withoutDetail()
	}
}

func (c *countedGroup) userLag() int64 {
	if c == nil || c.system {
		return 0
	}
	return c.lag
}

func (c *countedGroup) dependsOn() []string {
	if c == nil {
		return nil
	}
	return c.topics
}

func (snap *groupSnapshot) moveReader(group string, from, to []string) {
	for _, topic := range from {
		delete(snap.readers[topic], group)
		if len(snap.readers[topic]) == 0 {
			delete(snap.readers, topic)
		}
	}
	for _, topic := range to {
		if snap.readers[topic] == nil {
			snap.readers[topic] = map[string]struct{}{}
		}
		snap.readers[topic][group] = struct{}{}
	}
}

// count counts a group's backlog. It returns nil if the group does not exist.
func (s *Inspect) count(name string, now int64) *countedGroup {
	g, config, ok := s.describe(name)
	if !ok {
		return nil
	}
	topics := s.addBacklog(&g, &config)
	controlled := s.store.Opts.Controls.Group(name) != nil
	return &countedGroup{
		lag: g.LagMessages, oldestWaiting: g.OldestWaiting, oldestReady: g.OldestReady, lastConsumed: g.LastConsumed,
		queues: g.Queues, topics: topics, system: g.System,
		notable:  controlled || s.isNotable(&g),
		moving:   controlled || s.movesByItself(&g, &config, now), // the end of a pause is not in shard.Changes
		activeAt: lastActive(&g),
	}
}

// isNotable reports whether a group's backlog or consumers may deserve a finding or an alert.
func (s *Inspect) isNotable(g *inspect.Group) bool {
	inconsistent := g.Online && !g.Consistent || len(g.SharedIDs)+len(g.Unordered) > 0
	hasDroppedMessages := slices.ContainsFunc(g.Queues, func(row inspect.GroupQueue) bool {
		return row.Unsubscribed && row.Max > row.Committed
	})
	return g.LagMessages > 0 || inconsistent || hasDroppedMessages || s.hasLostMessages(g.Name)
}

// movesByItself reports whether a group's count can become outdated although shard.Changes names neither the group nor its topics.
func (s *Inspect) movesByItself(g *inspect.Group, config *catalog.Group, now int64) bool {
	switch {
	case g.Online && g.LagMessages > 0: // each pull puts messages in flight, but only a first pull is recorded as a change
		return true
	case g.Awaited > 0: // the wait for the consumers from before a restart ends with time
		return true
	case len(g.ClientIDs()) < len(g.Members): // further heartbeats tell a shared client ID from a reconnect
		return true
	case g.Online && len(s.unorderedFIFO(g, config)) > 0: // the verdict depends on locks and on lockGrace
		return true
	}
	for i := range g.Queues {
		if rowMovesByItself(&g.Queues[i], g.Online, now) {
			return true
		}
	}
	return false
}

func rowMovesByItself(row *inspect.GroupQueue, online bool, now int64) bool {
	switch {
	case row.Estimated: // each count reads more of the backlog's tags
		return true
	case row.Head != nil: // it describes locks and leases, which expire
		return true
	case row.QueueID == inspect.AllLite: // its sum comes from a cache that is refreshed on its own schedule
		return true
	case online: // a heartbeat may change the subscription
		return row.Filtered > 0
	}
	// A consumer can pull without sending heartbeats, and so without being online.
	return now-row.LastPull < core.ReadingFor.Milliseconds()
}

// lastActive returns the time of a group's last commit or new consumer, in Unix ms.
func lastActive(g *inspect.Group) (at int64) {
	for i := range g.Members {
		at = max(at, g.Members[i].ConnectedAt)
	}
	for i := range g.Queues {
		at = max(at, g.Queues[i].LastCommit)
	}
	return at
}

// hasLostMessages reports whether a group has ever had a dead letter, or lost a message to retention.
func (s *Inspect) hasLostMessages(group string) bool {
	return s.deleted.of(group) > 0 || s.store.Index.Lookup(DeadPrefix+group) != nil
}

// A namedCount is an entry of the snapshot.
type namedCount struct {
	name string
	*countedGroup
}

// counts returns the entries for which keep returns true, sorted by name. If onlyWatched is set, it skips the groups that
// are not watched without examining them.
func (s *Inspect) counts(onlyWatched bool, keep func(namedCount) bool) (list []namedCount) {
	s.snapshot.mu.Lock()
	s.updateLocked()
	from := s.snapshot.all
	if onlyWatched {
		from = s.snapshot.watched
	}
	for name, c := range from {
		if one := (namedCount{name, c}); keep == nil || keep(one) {
			list = append(list, one)
		}
	}
	s.snapshot.mu.Unlock()
	slices.SortFunc(list, func(a, b namedCount) int { return strings.Compare(a.name, b.name) })
	return list
}

// fromCount is like Group, but takes the backlog from the snapshot.
func (s *Inspect) fromCount(c namedCount) (inspect.Group, bool) {
	g, _, ok := s.describe(c.name)
	if !ok { // it was deleted a moment ago
		return g, false
	}
	g.LagMessages, g.OldestWaiting, g.OldestReady, g.LastConsumed = c.lag, c.oldestWaiting, c.oldestReady, c.lastConsumed
	g.Queues = slices.Clone(c.queues)
	for i := range g.Queues {
		if head := g.Queues[i].Head; head != nil {
			g.Queues[i].Head = new(*head)
		}
	}
	s.describeControls(&g)
	return g, true
}

// Backlog returns the number of unacknowledged messages of all consumer groups but the system's.
func (s *Inspect) Backlog() int64 {
	s.snapshot.mu.Lock()
	defer s.snapshot.mu.Unlock()
	s.updateLocked()
	return s.snapshot.lag
}

// Groups lists all groups without their queues, sorted by name.
func (s *Inspect) Groups() []inspect.Group {
	counts := s.counts(false, nil)
	out := slices.Grow([]inspect.Group(nil), len(counts))
	for _, c := range counts {
		if g, ok := s.fromCount(c); ok {
			g.Queues = nil
			out = append(out, g)
		}
	}
	return out
}

// NotableGroups returns, with their queues, the named groups and all that have something to report: a backlog, consumers
// that disagree, a pause or a rate limit, lost messages, or messages in a topic that they have dropped.
func (s *Inspect) NotableGroups(names []string) (out []inspect.Group) {
	missing := make(map[string]bool, len(names))
	for _, name := range names {
		missing[name] = true
	}
	for _, c := range s.counts(true, func(c namedCount) bool { return c.notable || missing[c.name] }) {
		delete(missing, c.name)
		if g, ok := s.fromCount(c); ok {
			out = append(out, g)
		}
	}
	for name := range missing { // the snapshot lacks their rows
		if g, ok := s.Group(name); ok {
			out = append(out, g)
		}
	}
	return out
}
