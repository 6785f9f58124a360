package service

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Topic name prefixes (org.apache.rocketmq.common.topic.TopicValidator, MixAll) and settings for
// creating topics.
const (
	RetryPrefix     = message.RetryPrefix
	DeadPrefix      = message.DeadPrefix
	defaultQueues   = 8
	createTimeout   = 10 * time.Second
	benchmarkQueues = 1024
)

// closedTopics are the topics that clients may not send to.
var closedTopics = map[string]bool{
	core.DefaultTopic: true, timer.ScheduleTopic: true, txn.HalfTopic: true, "RMQ_SYS_TRANS_OP_HALF_TOPIC": true,
	txn.DiscardTopic: true, "SELF_TEST_TOPIC": true, "OFFSET_MOVED_EVENT": true, timer.WheelTopic: true,
}

// Admin manages topics, consumer groups and cluster-wide settings.
type Admin struct {
	store   *core.Store
	offsets *Offsets
	inspect *Inspect
	onTopic atomic.Pointer[func(names ...string)]

	topicLocks, groupLocks nameLocks
	// newTopics and newGroups count the creations in progress, which the catalog does not have yet.
	newTopics, newGroups atomic.Int64

	idRules  idRules
	deleted  notes    // the readers of deleted topics; see recreated.go
	creating sync.Map // group → *groupCreation

	unreached  notes // the broker groups that lack a new topic; see spread.go
	spreadKick chan struct{}
}

// CheckTopicName applies TopicValidator's rules: letters, digits, %, |, - and _, at most TopicMax bytes.
func CheckTopicName(name string) *core.Error {
	if _, own := message.OwnerOf(name); own {
		name = strings.Replace(name, string(message.PopRetryMark), "_", 1)
	}
	return checkName("topic", name, TopicMax)
}

// CheckGroupName is like CheckTopicName for a consumer group, whose name may have up to GroupMax bytes.
func CheckGroupName(name string) *core.Error { return checkName("group", name, GroupMax) }

func checkName(what, name string, limit int) *core.Error {
	if strings.TrimSpace(name) == "" {
		return core.Reject(core.CodeInvalidParameter, "The specified %s is blank.", what)
	}
	if len(name) > limit {
		return core.Reject(core.CodeInvalidParameter,
			"The specified %s is longer than %s max length %d: it has %d bytes.", what,
			what, limit, len(name))
	}
	for _, c := range []byte(name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("%|-_", c) >= 0 {
			continue
		}
		return core.Reject(core.CodeInvalidParameter,
			"The specified %s: %s, contains illegal characters, allowing only ^[%%|a-zA-Z0-9_-]+$", what, strings.Trim(strconv.Quote(name), `"`))
	}
	return nil
}

func (s *Admin) checkSendTopic(name string) *core.Error {
	if err := CheckTopicName(name); err != nil {
		return err
	}
	if closedTopics[name] || strings.HasPrefix(name, DeadPrefix) {
		return core.Reject(core.CodeNoPermission, "Sending message to topic[%s] is forbidden.", name)
	}
	return nil
}

// createFor creates the topic that a message is sent to. Retry and dead-letter topics get their
// group's settings, and other topics are based on a template, normally TBW102
// (org.apache.rocketmq.broker.topic.TopicConfigManager.createTopicInSendMessageMethod).
func (s *Admin) createFor(h *SendHeader) *core.Error {
	if _, ok := s.store.Catalog.Topic(string(h.Topic)); ok {
		return nil // only the first of a batch's messages to a new topic waits for the name servers
	}
	fromTemplate, err := s.createHere(h)
	if fromTemplate && err == nil {
		s.spread(string(h.Topic))
	}
	return err
}

func (s *Admin) createHere(h *SendHeader) (fromTemplate bool, err *core.Error) {
	name := string(h.Topic)
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	defer s.lockTopic(name)()
	if _, ok := s.store.Catalog.Topic(name); ok {
		return false, nil
	}
	if t, ok := s.groupTopicDefaults(name); ok {
		return false, s.putTopicLocked(ctx, t)
	}
	template, ok := s.store.Catalog.Topic(string(h.DefaultTopic))
	if !s.store.Opts.AutoCreateTopic || !ok || template.Perm&catalog.PermInherit == 0 {
		return false, core.TopicMissing(name)
	}
	t := catalog.NewTopic(name, max(1, min(h.DefaultTopicQueueNums, template.WriteQueues)))
	t.Perm, t.Attributes = template.Perm&^catalog.PermInherit, s.BaseTopic(name).Attributes
	if err := s.checkTopic(&t); err != nil { // the send is not at fault, and can succeed later or in another broker group
		return false, core.Reject(core.CodeSystemError, "cannot create topic[%s] in this broker group yet: %s", name, err.Text)
	}
	return true, s.putEntryLocked(ctx, catalog.Entry{Topic: t, BySend: true})
}

// PutTopic creates or updates a topic. It returns after the change has been applied and the name
// servers have been notified.
func (s *Admin) PutTopic(ctx context.Context, t catalog.Topic) *core.Error {
	if err := CheckTopicName(t.Name); err != nil {
		return err
	}
	if t.ReadQueues < 0 || t.WriteQueues < 0 || t.ReadQueues > QueuesMax || t.WriteQueues > QueuesMax ||
		t.ReadQueues+t.WriteQueues == 0 {
		return core.Reject(core.CodeInvalidParameter,
			"topic[%s]: %d read and %d write queues: each count must be from 1 to %d", t.Name,
			t.ReadQueues, t.WriteQueues, QueuesMax)
	}
	if t.Perm&^7 != 0 {
		return core.Reject(core.CodeInvalidParameter,
			"topic[%s]: invalid permission %d: must be a sum of 4 (read), 2 (write) and 1 (inherit)",
			t.Name, t.Perm)
	}
	if err := s.checkTopic(&t); err != nil {
		return err
	}
	defer s.lockTopic(t.Name)()
	return s.putTopicLocked(ctx, t)
}

// putTopicLocked stores a topic. The caller must hold its lock.
func (s *Admin) putTopicLocked(ctx context.Context, t catalog.Topic) *core.Error {
	return s.putEntryLocked(ctx, catalog.Entry{Topic: t})
}

func (s *Admin) putEntryLocked(ctx context.Context, e catalog.Entry) *core.Error {
	t := e.Topic
	if t.FilterType == "" {
		t.FilterType = "SINGLE_TAG"
	}
	old, ok := s.store.Catalog.Topic(t.Name)
	if ok && old.Topic.Equal(t) {
		return nil
	}
	var creating int64
	if !ok {
		creating = s.newTopics.Add(1)
		defer s.newTopics.Add(-1)
	}
	if !ok && s.store.Catalog.Count()+int(creating) > TopicsMax {
		return core.Reject(core.CodeSystemError, "cannot create topic[%s]: the limit of %d topics has been reached",
			t.Name,
			TopicsMax)
	}
	if !ok && !s.store.Opts.Memory.Heap.Admit() {
		return s.store.Reject(shard.ErrNoMemory)
	}
	var restarts []entry.Offset
	if !ok {
		restarts = s.resetsForRecreated(ctx, &t)
		s.offsets.resets.begin(restarts)
		defer s.offsets.resets.end(restarts, false)
	} else if err := s.offsets.storeCommits(entry.KindOffsets, s.offsets.offsetsForNewQueues(&old.Topic, &t)); err != nil {
		return err
	}
	if err := s.storeTopic(ctx, &t, e.BySend); err != nil {
		return err
	}
	if err := s.offsets.storeResets(restarts); err != nil {
		s.store.Opts.Log.Warn("cannot reset the offsets of a recreated topic; its consumers continue at their old offsets", "topic", t.Name, "err", err)
	}
	s.forgetReaders(ctx, t.Name)
	if !s.store.IsSystemTopic(t.Name) {
		code, changes := journal.TopicCreated, ""
		if ok {
			code, changes = journal.TopicChanged, difference(old.Topic, t)
		}
		ignored := t.IgnoredAttributes()
		for _, note := range ignored {
			s.store.Opts.Log.Warn("topic attribute ignored", "topic", t.Name, "attribute", note)
		}
		fields := []any{"changes", changes, "ignored", strings.Join(ignored, "; ")}
		if ok && old.KeepFor() != t.KeepFor() {
			byDefault := s.store.Shard.Retention().Age
			fields = append(fields, journal.DetailKeptFor, cmp.Or(old.KeepFor(), byDefault).Milliseconds(),
				journal.DetailKeepFor, cmp.Or(t.KeepFor(), byDefault).Milliseconds())
		}
		s.changed(ctx, code, t.Name, "", fields...)
	}
	return nil
}

// lockTopic serializes the changes to one topic. unlock notifies the name servers. It releases the lock first, so that an
// unresponsive name server does not block the next change.
//
// It notifies them even if the caller found nothing to change. The call that did make the change may still be waiting for them, or may
// have been cancelled before its change was applied, and this caller's client asks for the route next.
func (s *Admin) lockTopic(name string) (unlock func()) {
	release := s.topicLocks.lock(name)
	_, existed := s.store.Catalog.Topic(name)
	return func() {
		_, exists := s.store.Catalog.Topic(name)
		release()
		if existed || exists {
			s.announceTopics(name)
		}
	}
}

func (s *Admin) announceTopics(names ...string) {
	if notify := s.onTopic.Load(); notify != nil && len(names) > 0 {
		(*notify)(names...)
	}
}

// PutSetting stores a cluster-wide setting.
func (s *Admin) PutSetting(ctx context.Context, name string, value []byte) *core.Error {
	return s.store.Do(ctx, entry.KindSetting, catalog.Setting{Name: name, Value: value})
}

// ChangeRegistry commits one of the results of registry.Delta.Commands.
func (s *Admin) ChangeRegistry(ctx context.Context, command []byte) *core.Error {
	return s.store.Reject(s.store.Shard.Do(ctx, entry.KindRegistry, command))
}

// ConfirmLeader returns nil if a majority confirms that this replica leads. Setting then reflects every acknowledged
// PutSetting.
func (s *Admin) ConfirmLeader() *core.Error {
	_, err := s.store.AsLeader(func() (int64, *core.Error) { return 0, nil })
	return err
}

// Setting returns the value of a cluster-wide setting, or nil if it is not set.
func (s *Admin) Setting(name string) []byte { return s.store.Catalog.Setting(name) }

// DeleteTopic removes a topic with its messages, its groups' offsets and its pop retry topics. It rejects system
// topics, and succeeds if the topic does not exist.
func (s *Admin) DeleteTopic(ctx context.Context, name string) *core.Error {
	if _, own := message.OwnerOf(name); !own { // a group's retry and dead-letter topics may exceed the length limit
		if err := CheckTopicName(name); err != nil {
			return err
		}
	}
	if s.store.IsSystemTopic(name) {
		return core.Reject(core.CodeNoPermission, "the topic[%s] belongs to the broker and cannot be deleted", name)
	}
	if err := s.deleteRetries(ctx, func(_, topic string) bool { return topic == name }); err != nil {
		return err
	}
	defer s.lockTopic(name)()
	if _, ok := s.store.Catalog.Topic(name); !ok {
		return nil
	}
	s.noteReaders(ctx, name)
	if err := s.store.Reject(s.store.Shard.Do(ctx, entry.KindTopicDelete, []byte(name))); err != nil {
		return err
	}
	s.store.LastPulls.Forget(func(k offset.Key) bool { return k.Topic == name })
	s.changed(ctx, journal.TopicDeleted, name, "")
	return nil
}

// HasTopicWithPrefix reports whether the name of any topic starts with prefix.
func (s *Admin) HasTopicWithPrefix(prefix string) bool {
	return slices.ContainsFunc(s.store.Catalog.All(), func(e *catalog.Entry) bool {
		return strings.HasPrefix(e.Name, prefix)
	})
}

// Topic returns a topic's settings.
func (s *Admin) Topic(name string) (catalog.Topic, bool) {
	e, ok := s.store.Catalog.Topic(name)
	return e.Topic, ok
}

// Topics returns all topics, sorted by name.
func (s *Admin) Topics() []catalog.Topic {
	entries := s.store.Catalog.Sorted()
	out := make([]catalog.Topic, len(entries))
	for i := range entries {
		out[i] = entries[i].Topic
	}
	return out
}

// TopicCount returns the number of topics.
func (s *Admin) TopicCount() int { return s.store.Catalog.Count() }

// SystemTopics returns the sorted names of the system topics that exist.
func (s *Admin) SystemTopics() []string {
	names := []string{}
	for _, e := range s.store.Catalog.Sorted() {
		if s.store.IsSystemTopic(e.Name) {
			names = append(names, e.Name)
		}
	}
	return names
}

// OnTopicChange registers f to be called with the names of created, updated or deleted topics,
// before the call that changed them returns. It is used for registering with the name servers.
// Calls to f may be concurrent or repeated, so f must look up the current state. Call OnTopicChange before
// serving requests.
func (s *Admin) OnTopicChange(f func(names ...string)) { s.onTopic.Store(&f) }

// systemTopics creates the topics and groups that clients and tools expect (rocketmq.md 5.1), if
// they are missing.
func (s *Admin) systemTopics(ctx context.Context) error {
	var created []string
	defer func() { s.announceTopics(created...) }()
	for _, t := range s.wantedTopics() {
		isNew, err := s.ensureSystemTopic(ctx, t)
		if err != nil {
			return err
		}
		if isNew {
			created = append(created, t.Name)
		}
	}
	for _, g := range systemGroups {
		if _, ok := s.store.Catalog.Group(g); ok {
			continue
		}
		if err := s.store.Do(ctx, entry.KindGroupPut, catalog.NewGroup(g)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Admin) ensureSystemTopic(ctx context.Context, t catalog.Topic) (created bool, err *core.Error) {
	defer s.topicLocks.lock(t.Name)()
	if _, ok := s.store.Catalog.Topic(t.Name); ok {
		return false, nil
	}
	return true, s.store.Do(ctx, entry.KindTopicPut, t)
}

func (s *Admin) wantedTopics() []catalog.Topic {
	topic := func(name string, queues, perm int32) catalog.Topic {
		t := catalog.NewTopic(name, queues)
		t.Perm = perm
		return t
	}
	want := []catalog.Topic{
		topic(core.DefaultTopic, defaultQueues, 7), topic(timer.ScheduleTopic, int32(len(s.store.Opts.DelayLevels)), 6),
		topic(timer.WheelTopic, 1, 6),
		topic(txn.HalfTopic, 1, 6), topic("RMQ_SYS_TRANS_OP_HALF_TOPIC", 1, 6), topic(txn.DiscardTopic, 1, 6),
		topic("BenchmarkTest", benchmarkQueues, 6), topic(s.store.Opts.Cluster, 16, 7),
		topic(s.store.Opts.Broker, 1, 7),
		topic(s.store.Opts.Cluster+"_REPLY_TOPIC", 1, 6), topic("rmq_sys_REVIVE_LOG_"+s.store.Opts.Cluster, 8, 6),
		topic("rmq_sys_SYNC_BROKER_MEMBER_"+s.store.Opts.Broker, 1, 6), topic("OFFSET_MOVED_EVENT", 1, 6),
		topic("SELF_TEST_TOPIC", 1, 6),
	}
	if s.store.Opts.TraceTopic {
		want = append(want, topic(core.TraceTopic, 1, 6))
	}
	return want
}

// CheckQueues rejects queue counts that would leave messages unread: fewer read queues than write
// queues, or the removal of read queues that are still writable or have a backlog. RocketMQ makes
// no such check, so it is optional and separate from PutTopic. The error names a consumer group only if mayName allows it.
func (s *Admin) CheckQueues(t catalog.Topic, mayName func(group string) bool) *core.Error {
	if t.ReadQueues < t.WriteQueues {
		return core.Reject(core.CodeInvalidParameter,
			"topic[%s]: with %d read and %d write queues, messages sent to queue %d would never be read; reduce the write queues first",
			t.Name, t.ReadQueues, t.WriteQueues, t.ReadQueues)
	}
	old, ok := s.Topic(t.Name)
	if !ok || t.ReadQueues >= old.ReadQueues {
		return nil
	}
	if old.WriteQueues > t.ReadQueues {
		return core.Reject(core.CodeInvalidParameter,
			"topic[%s]: cannot remove %d of its %d queues while they are writable: reduce the write queues to %d first, and the read queues once they are drained",
			t.Name, old.WriteQueues-t.ReadQueues, old.WriteQueues, t.ReadQueues)
	}
	for _, name := range s.inspect.TopicGroups(t.Name) {
		g, _ := s.inspect.Group(name)
		for _, q := range g.Queues {
			if q.Topic == t.Name && q.QueueID >= t.ReadQueues && q.Lag > 0 {
				reader := "another team's group"
				if mayName(name) {
					reader = "group " + name
				}
				return core.Reject(core.CodeInvalidParameter,
					"topic[%s]: %s still has a backlog of %d messages in queue %d; wait until it is consumed", t.Name, reader, q.Lag,
					q.QueueID)
			}
		}
	}
	return nil
}

// ObserveTopicChange records the duration of a request that created or updated a topic.
func (s *Admin) ObserveTopicChange(start time.Time, name string, err *core.Error) {
	if !err.NotLeader() { // otherwise the leader records it
		s.store.Histograms.Topics.Observe(time.Since(start).Milliseconds(), outcomeOf(err),
			strconv.FormatBool(s.store.IsSystemTopic(name)))
	}
}

// ObserveGroupChange is like ObserveTopicChange for consumer groups.
func (s *Admin) ObserveGroupChange(start time.Time, err *core.Error) {
	if !err.NotLeader() {
		s.store.Histograms.Groups.Observe(time.Since(start).Milliseconds(), outcomeOf(err))
	}
}

// outcomeOf returns the metric label for err (org.apache.rocketmq.broker.metrics.InvocationStatus).
func outcomeOf(err *core.Error) string {
	if err != nil {
		return "failure"
	}
	return "success"
}
