package service

import (
	"bytes"
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// PutGroup creates or changes a consumer group.
func (s *Admin) PutGroup(ctx context.Context, g catalog.Group) *core.Error {
	defer s.groupLocks.lock(g.Name)()
	return s.putGroupLocked(ctx, g)
}

func (s *Admin) putGroupLocked(ctx context.Context, g catalog.Group) *core.Error {
	if err := checkName("group", g.Name, GroupMax); err != nil {
		return err
	}
	if g.RetryQueues < 0 || g.RetryQueues > QueuesMax {
		return core.Reject(core.CodeInvalidParameter, "group[%s]: invalid retryQueueNums %d: must be from 0 to %d", g.Name,
			g.RetryQueues, QueuesMax)
	}
	g.CreatedMillis = s.createdMillis(g.Name)
	old, ok := s.store.Catalog.Group(g.Name)
	var creating int64
	if !ok {
		creating = s.newGroups.Add(1)
		defer s.newGroups.Add(-1)
	}
	if !ok && s.store.Catalog.GroupCount()+int(creating) > GroupsMax {
		return core.Reject(core.CodeSystemError, "cannot create group[%s]: the limit of %d groups has been reached",
			g.Name,
			GroupsMax)
	}
	if !ok && !s.store.Opts.Memory.Heap.Admit() {
		return s.store.Reject(shard.ErrNoMemory)
	}
	if err := s.checkGroup(&g); err != nil {
		return err
	}
	if err := s.store.Do(ctx, entry.KindGroupPut, g); err != nil {
		return err
	}
	if !ok {
		s.changed(ctx, journal.GroupCreated, "", g.Name)
	} else if changed := difference(old.Settings(), g.Settings()); changed != "" {
		s.changed(ctx, journal.GroupChanged, "", g.Name, "changes", changed)
	}
	return nil
}

// createdMillis returns the creation time for a command that stores a group, or 0 if the group is new in the whole cluster.
func (s *Admin) createdMillis(name string) int64 {
	for _, c := range s.catalogs() {
		if g, ok := c.Group(name); ok {
			return max(g.CreatedMillis, 1)
		}
	}
	return 0
}

// DeleteGroup removes a group, its offsets and its pop retry topics. It does nothing if the group has neither settings
// nor offsets.
func (s *Admin) DeleteGroup(ctx context.Context, name string) *core.Error {
	if _, ok := s.store.Catalog.Group(name); !ok && len(s.store.Offsets.Group(name)) == 0 {
		return nil
	}
	if err := s.deleteRetries(ctx, func(group, _ string) bool { return group == name }); err != nil {
		return err
	}
	if err := s.store.Reject(s.store.Shard.Do(ctx, entry.KindGroupDelete, []byte(name))); err != nil {
		return err
	}
	s.store.LastPulls.Forget(func(k offset.Key) bool { return k.Group == name })
	s.NoteModel(ctx, name, false)
	s.changed(ctx, journal.GroupDeleted, "", name)
	return nil
}

// EnsureGroup returns a group's settings. It creates a missing group if automatic creation is
// enabled or the group is a system group.
func (s *Admin) EnsureGroup(ctx context.Context, name string) (catalog.Group, *core.Error) {
	if g, ok := s.store.Catalog.Group(name); ok {
		return g, nil
	}
	g := s.BaseGroup(name)
	if !s.store.Opts.AutoCreateGroup && !IsSystemGroup(name) {
		return g, core.Reject(core.CodeSubscriptionGroupMissing,
			"subscription group [%s] does not exist, see https://rocketmq.apache.org/docs/bestPractice/06FAQ", name)
	}
	if s.checkGroup(&g) != nil { // order by key cannot start here yet; order by queue is stricter, and consumers must not wait
		g.Attributes = maps.Clone(g.Attributes)
		delete(g.Attributes, catalog.OrderByKey)
	}
	defer s.groupLocks.lock(name)()
	if created, ok := s.store.Catalog.Group(name); ok { // by another of its consumers, in the meantime
		return created, nil
	}
	return g, s.putGroupLocked(ctx, g)
}

// EnsureConsumerGroup creates a group and its retry topic, if they are missing.
func (s *Admin) EnsureConsumerGroup(ctx context.Context, name string) *core.Error {
	g, err := s.EnsureGroup(ctx, name)
	if err != nil {
		return err
	}
	return s.ensureRetryTopic(ctx, g)
}

// EnsureConsumerGroups calls EnsureConsumerGroup for all names at the same time, so that the new groups share log entries.
// The result has one element for each name.
func (s *Admin) EnsureConsumerGroups(ctx context.Context, names []string) []*core.Error {
	errs := make([]*core.Error, len(names))
	var creating sync.WaitGroup
	for i, name := range names {
		_, hasGroup := s.store.Catalog.Group(name)
		_, hasRetryTopic := s.store.Catalog.Topic(RetryPrefix + name)
		if hasGroup && hasRetryTopic {
			continue
		}
		creating.Go(func() { errs[i] = s.EnsureConsumerGroup(ctx, name) })
	}
	creating.Wait()
	return errs
}

// Group returns a consumer group's settings.
func (s *Admin) Group(name string) (catalog.Group, bool) {
	g, ok := s.store.Catalog.Group(name)
	return g.Settings(), ok
}

// Groups returns the settings of all consumer groups, sorted by name.
func (s *Admin) Groups() []catalog.Group {
	all := s.store.Catalog.Groups()
	for i := range all {
		all[i] = all[i].Settings()
	}
	return all
}

// GroupCount returns the number of consumer groups.
func (s *Admin) GroupCount() int { return s.store.Catalog.GroupCount() }

// ensureRetryTopic creates a group's retry topic if it is missing. Even groups without retries,
// such as broadcast groups, need one, because tools find a group's brokers through that topic's
// route (org.apache.rocketmq.tools.admin.DefaultMQAdminExtImpl.examineConsumerConnectionInfo).
func (s *Admin) ensureRetryTopic(ctx context.Context, g catalog.Group) *core.Error {
	name := RetryPrefix + g.Name
	if _, ok := s.store.Catalog.Topic(name); ok {
		return nil
	}
	defer s.lockTopic(name)()
	if _, ok := s.store.Catalog.Topic(name); ok {
		return nil
	}
	return s.putTopicLocked(ctx, catalog.NewTopic(name, max(1, g.RetryQueues)))
}

var systemGroups = []string{
	"TOOLS_CONSUMER", "FILTERSRV_CONSUMER", "__MONITOR_CONSUMER", "SELF_TEST_C_GROUP", "CID_ONS-HTTP-PROXY",
	"CID_ONSAPI_PERMISSION", "CID_ONSAPI_OWNER", "CID_ONSAPI_PULL", "CID_RMQ_SYS_TRANS",
}

// IsSystemGroup reports whether name is one of RocketMQ's built-in consumer groups.
func IsSystemGroup(name string) bool {
	for _, g := range systemGroups {
		if g == name {
			return true
		}
	}
	return strings.HasPrefix(name, "CID_RMQ_SYS_")
}

// deleteRetries deletes the pop retry topics for which the predicate returns true. It is called when a
// group or topic is deleted, so that a new one with the same name does not inherit the retries.
func (s *Admin) deleteRetries(ctx context.Context, which func(group, topic string) bool) *core.Error {
	for _, t := range s.Topics() {
		rest, ok := strings.CutPrefix(t.Name, RetryPrefix)
		if group, topic, marked := strings.Cut(rest, string(message.PopRetryMark)); ok && marked &&
			which(group, topic) {
			if err := s.DeleteTopic(ctx, t.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// groupQueue returns the first queue of a group's retry or dead-letter topic, creating the topic if
// necessary.
func (s *Admin) groupQueue(topic string) (*queue.Queue, error) {
	if _, ok := s.store.Catalog.Topic(topic); !ok {
		if err := s.createFor(&SendHeader{Topic: []byte(topic)}); err != nil {
			return nil, err
		}
	}
	t := s.store.Index.Lookup(topic)
	if t == nil {
		return nil, core.TopicMissing(topic)
	}
	return t.Queue(0), nil
}

// groupCreateWait is how long pulls wait for their new group to be committed. The wait is limited
// so that reads keep working when nothing can be written, as when a majority of the disks are full.
const groupCreateWait = 500 * time.Millisecond

// groupCreation is the creation of a group that a pull or pop has triggered.
type groupCreation struct {
	start time.Time
	done  chan struct{}
	group catalog.Group
	err   *core.Error
}

// createGroup creates a group and returns its settings. Concurrent callers share one attempt. It
// returns nil, nil once that attempt has taken longer than groupCreateWait; the attempt continues
// in the background.
func (s *Admin) createGroup(name string) (*catalog.Group, *core.Error) {
	m := &groupCreation{start: time.Now(), done: make(chan struct{})}
	if old, under := s.creating.LoadOrStore(name, m); under {
		m = old.(*groupCreation)
	} else {
		go s.runGroupCreation(name, m)
	}
	timer := time.NewTimer(groupCreateWait - time.Since(m.start))
	defer timer.Stop()
	select {
	case <-m.done:
		return &m.group, m.err
	case <-timer.C:
		return nil, nil
	}
}

func (s *Admin) runGroupCreation(name string, m *groupCreation) {
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	m.group, m.err = s.EnsureGroup(ctx, name)
	s.creating.Delete(name)
	close(m.done)
}

// groupTopicDefaults returns the default settings for a group's retry or dead-letter topic, or false if name
// is neither.
func (s *Admin) groupTopicDefaults(name string) (catalog.Topic, bool) {
	if group, ok := bytes.CutPrefix([]byte(name), []byte(RetryPrefix)); ok {
		queues := int32(1)
		if g, ok := s.store.Catalog.Group(string(group)); ok && g.RetryQueues > 0 {
			queues = g.RetryQueues
		}
		return catalog.NewTopic(name, queues), true
	}
	if bytes.HasPrefix([]byte(name), []byte(DeadPrefix)) {
		return catalog.NewTopic(name, deadQueues), true
	}
	return catalog.Topic{}, false
}

const deadQueues = 1 // queues per dead-letter topic, as in RocketMQ's DLQ_NUMS_PER_GROUP
