package service

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Names of topics with a meaning (org.apache.rocketmq.common.topic.TopicValidator, MixAll).
const (
	RetryPrefix     = message.RetryPrefix
	DeadPrefix      = message.DeadPrefix
	defaultQueues   = 8
	createPatience  = 10 * time.Second
	benchmarkQueues = 1024
)

// closedTopics take no message from a client.
var closedTopics = map[string]bool{
	core.DefaultTopic: true, timer.ScheduleTopic: true, txn.HalfTopic: true, "RMQ_SYS_TRANS_OP_HALF_TOPIC": true,
	txn.ParkTopic: true, "SELF_TEST_TOPIC": true, "OFFSET_MOVED_EVENT": true, timer.WheelTopic: true,
}

// Admin is the administration of topics, consumer groups and what is set for the whole cluster.
type Admin struct {
	store   *core.Store
	offsets *Offsets
	inspect *Inspect
	topicMu sync.Mutex // one change of topics at a time; given back by unlockTopics
	onTopic func(names ...string)
	// changedTopics are those that this change has touched so far.
	changedTopics []string
	readers       readers
	making        sync.Map // group → *making
}

// CheckTopicName applies TopicValidator's rules: letters, digits, %, |, - and _, at most TopicMax bytes.
func CheckTopicName(name string) *core.Error {
	if _, own := message.OwnerOf(name); own {
		name = strings.Replace(name, string(message.PopRetryMark), "_", 1)
	}
	return checkName("topic", name, TopicMax)
}

// CheckGroupName is CheckTopicName for a consumer group: at most GroupMax bytes.
func CheckGroupName(name string) *core.Error { return checkName("group", name, GroupMax) }

func checkName(what, name string, limit int) *core.Error {
	if strings.TrimSpace(name) == "" {
		return core.Refuse(core.CodeInvalidParameter, "The specified %s is blank.", what)
	}
	if len(name) > limit {
		return core.Refuse(core.CodeInvalidParameter,
			"The specified %s is longer than %s max length %d: it has %d bytes.", what,
			what, limit, len(name))
	}
	for _, c := range []byte(name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("%|-_", c) >= 0 {
			continue
		}
		return core.Refuse(core.CodeInvalidParameter,
			"The specified %s[%q] contains illegal characters, allowing only ^[%%|a-zA-Z0-9_-]+$", what, name)
	}
	return nil
}

func (s *Admin) checkSendTopic(name string) *core.Error {
	if err := CheckTopicName(name); err != nil {
		return err
	}
	if closedTopics[name] || strings.HasPrefix(name, DeadPrefix) {
		return core.Refuse(core.CodeNoPermission, "Sending message to topic[%s] is forbidden.", name)
	}
	return nil
}

// createFor makes the topic of a message: a retry topic as the group needs it, others by the rules of TBW102
// (org.apache.rocketmq.broker.topic.TopicConfigManager createTopicInSendMessageMethod).
func (s *Admin) createFor(h *SendHeader) *core.Error {
	name := string(h.Topic)
	ctx, cancel := context.WithTimeout(context.Background(), createPatience)
	defer cancel()
	s.topicMu.Lock()
	defer s.unlockTopics()
	if _, ok := s.store.Catalog.Topic(name); ok {
		return nil
	}
	if t, ok := s.ownTopic(name); ok {
		return s.putTopicLocked(ctx, t)
	}
	template, ok := s.store.Catalog.Topic(string(h.DefaultTopic))
	if !s.store.Opts.AutoCreateTopic || !ok || template.Perm&catalog.PermInherit == 0 {
		return core.TopicMissing(name)
	}
	t := catalog.NewTopic(name, max(1, min(h.DefaultTopicQueueNums, template.WriteQueues)))
	t.Perm = template.Perm &^ catalog.PermInherit
	return s.putTopicLocked(ctx, t)
}

// PutTopic creates or changes a topic and returns when it is applied and the name servers know it.
func (s *Admin) PutTopic(ctx context.Context, t catalog.Topic) *core.Error {
	if err := CheckTopicName(t.Name); err != nil {
		return err
	}
	if t.ReadQueues < 0 || t.WriteQueues < 0 || t.ReadQueues > QueuesMax || t.WriteQueues > QueuesMax ||
		t.ReadQueues+t.WriteQueues == 0 {
		return core.Refuse(core.CodeInvalidParameter,
			"topic[%s]: %d read and %d write queues; from 1 to %d are possible", t.Name,
			t.ReadQueues, t.WriteQueues, QueuesMax)
	}
	if t.Perm&^7 != 0 {
		return core.Refuse(core.CodeInvalidParameter,
			"topic[%s]: permission %d; bits 4 read, 2 write, 1 inherit are possible",
			t.Name, t.Perm)
	}
	s.topicMu.Lock()
	defer s.unlockTopics()
	return s.putTopicLocked(ctx, t)
}

func (s *Admin) putTopicLocked(ctx context.Context, t catalog.Topic) *core.Error {
	if t.FilterType == "" {
		t.FilterType = "SINGLE_TAG"
	}
	old, ok := s.store.Catalog.Topic(t.Name)
	if ok && old.Topic.Equal(t) {
		return nil
	}
	if !ok && s.store.Catalog.Count() >= TopicsMax {
		return core.Refuse(core.CodeSystemError, "topic[%s] not created: there are %d topics, which is the limit",
			t.Name,
			TopicsMax)
	}
	var anew []entry.Offset
	if !ok {
		anew = s.beginAnew(&t)
		s.offsets.resets.begin(anew)
		defer s.offsets.resets.end(anew, false)
	} else if err := s.offsets.storeCommits(entry.KindOffsets, s.offsets.placesOfAdded(&old.Topic, &t)); err != nil {
		return err
	}
	if err := s.store.Do(ctx, entry.KindTopicPut, t); err != nil {
		return err
	}
	if err := s.offsets.storeResets(anew); err != nil {
		s.store.Opts.Log.Warn("consumers of a topic of this name go on where they were", "topic", t.Name, "err", err)
	}
	s.changedTopics = append(s.changedTopics, t.Name)
	if !s.store.IsSystemTopic(t.Name) {
		code, changes := journal.TopicCreated, ""
		if ok {
			code, changes = journal.TopicChanged, difference(old.Topic, t)
		}
		ignored := t.IgnoredAttributes()
		for _, note := range ignored {
			s.store.Opts.Log.Warn("topic attribute ignored", "topic", t.Name, "attribute", note)
		}
		s.changed(ctx, code, t.Name, "", "changes", changes, "ignored", strings.Join(ignored, "; "))
	}
	return nil
}

// unlockTopics lets the next change of topics begin, and has the name servers told of this one. Nobody else waits for a
// name server that does not answer.
func (s *Admin) unlockTopics() {
	names, tell := s.changedTopics, s.onTopic
	s.changedTopics = nil
	s.topicMu.Unlock()
	if len(names) > 0 && tell != nil {
		tell(names...)
	}
}

// PutSetting stores something for the whole cluster under a name.
func (s *Admin) PutSetting(ctx context.Context, name string, value []byte) *core.Error {
	return s.store.Do(ctx, entry.KindSetting, catalog.Setting{Name: name, Value: value})
}

// Setting is what was stored under a name; nil: nothing was.
func (s *Admin) Setting(name string) []byte { return s.store.Catalog.Setting(name) }

// DeleteTopic removes a topic with its messages and its groups' offsets.
func (s *Admin) DeleteTopic(ctx context.Context, name string) *core.Error {
	if _, own := message.OwnerOf(name); !own { // those of groups with long names are longer
		if err := CheckTopicName(name); err != nil {
			return err
		}
	}
	if s.store.IsSystemTopic(name) {
		return core.Refuse(core.CodeNoPermission, "the topic[%s] belongs to the broker and cannot be deleted", name)
	}
	if err := s.deleteRetries(ctx, func(_, topic string) bool { return topic == name }); err != nil {
		return err
	}
	s.topicMu.Lock()
	defer s.unlockTopics()
	if _, ok := s.store.Catalog.Topic(name); !ok {
		return nil
	}
	readers := s.store.Membership().TopicGroups(name)
	if err := s.store.Refuse(s.store.Shard.Do(ctx, entry.KindTopicDelete, []byte(name))); err != nil {
		return err
	}
	s.readers.remember(name, readers)
	s.store.LastPulls.Forget(func(k offset.Key) bool { return k.Topic == name })
	s.changedTopics = append(s.changedTopics, name)
	s.changed(ctx, journal.TopicDeleted, name, "")
	return nil
}

// HasTopicWithPrefix reports whether the name of any topic starts with prefix.
func (s *Admin) HasTopicWithPrefix(prefix string) bool {
	return slices.ContainsFunc(s.store.Catalog.All(), func(e *catalog.Entry) bool {
		return strings.HasPrefix(e.Name, prefix)
	})
}

// Topic and the like give the catalog.
func (s *Admin) Topic(name string) (catalog.Topic, bool) {
	e, ok := s.store.Catalog.Topic(name)
	return e.Topic, ok
}

// Topics lists all topics by name.
func (s *Admin) Topics() []catalog.Topic {
	entries := s.store.Catalog.Topics()
	out := make([]catalog.Topic, len(entries))
	for i := range entries {
		out[i] = entries[i].Topic
	}
	return out
}

// OnTopicChange registers f to be called with the names of topics that were changed, made or deleted, before the call
// that did it returns; the broker's registration with name servers hangs on it. Changes at the same time are told at
// the same time: f looks up what holds now. Set it before serving.
func (s *Admin) OnTopicChange(f func(names ...string)) {
	s.topicMu.Lock()
	defer s.topicMu.Unlock()
	s.onTopic = f
}

// systemTopics makes the topics and groups that clients and tools expect (rocketmq.md 5.1), and notes the topics that
// it made.
func (s *Admin) systemTopics(ctx context.Context) error {
	s.topicMu.Lock()
	defer s.unlockTopics()
	for _, t := range s.wantedTopics() {
		if _, ok := s.store.Catalog.Topic(t.Name); ok {
			continue
		}
		if err := s.store.Do(ctx, entry.KindTopicPut, t); err != nil {
			return err
		}
		s.changedTopics = append(s.changedTopics, t.Name)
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

func (s *Admin) wantedTopics() []catalog.Topic {
	topic := func(name string, queues, perm int32) catalog.Topic {
		t := catalog.NewTopic(name, queues)
		t.Perm = perm
		return t
	}
	want := []catalog.Topic{
		topic(core.DefaultTopic, defaultQueues, 7), topic(timer.ScheduleTopic, int32(len(s.store.Opts.DelayLevels)), 6),
		topic(timer.WheelTopic, 1, 6),
		topic(txn.HalfTopic, 1, 6), topic("RMQ_SYS_TRANS_OP_HALF_TOPIC", 1, 6), topic(txn.ParkTopic, 1, 6),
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

// CheckQueues refuses what would leave messages unread: fewer read queues than write queues, or the end of queues that
// are written still or that a group has not read. RocketMQ's own tools do not look; those that ask for it get it.
func (s *Admin) CheckQueues(t catalog.Topic) *core.Error {
	if t.ReadQueues < t.WriteQueues {
		return core.Refuse(core.CodeInvalidParameter,
			"topic[%s]: %d read and %d write queues: what goes to queue %d would not be read; reduce the write queues first",
			t.Name, t.ReadQueues, t.WriteQueues, t.ReadQueues)
	}
	old, ok := s.Topic(t.Name)
	if !ok || t.ReadQueues >= old.ReadQueues {
		return nil
	}
	if old.WriteQueues > t.ReadQueues {
		return core.Refuse(core.CodeInvalidParameter,
			"topic[%s]: %d of its %d write queues would go while producers know them: reduce the write queues to %d first, and the read queues when they are read",
			t.Name, old.WriteQueues-t.ReadQueues, old.WriteQueues, t.ReadQueues)
	}
	for _, name := range s.inspect.TopicGroups(t.Name) {
		g, _ := s.inspect.Group(name)
		for _, q := range g.Queues {
			if q.Topic == t.Name && q.QueueID >= t.ReadQueues && q.Lag > 0 {
				return core.Refuse(core.CodeInvalidParameter,
					"topic[%s]: group %s has not read %d messages of queue %d: wait until it has", t.Name, name, q.Lag,
					q.QueueID)
			}
		}
	}
	return nil
}

// TopicMade counts how long a request took that makes or changes a topic.
func (s *Admin) TopicMade(began time.Time, name string, err *core.Error) {
	if !err.NotLed() { // who leads counts it
		s.store.Histograms.Topics.Observe(time.Since(began).Milliseconds(), outcomeOf(err),
			strconv.FormatBool(s.store.IsSystemTopic(name)))
	}
}

// GroupMade does so for consumer groups.
func (s *Admin) GroupMade(began time.Time, err *core.Error) {
	if !err.NotLed() {
		s.store.Histograms.Groups.Observe(time.Since(began).Milliseconds(), outcomeOf(err))
	}
}

// outcomeOf is org.apache.rocketmq.broker.metrics.InvocationStatus.
func outcomeOf(err *core.Error) string {
	if err != nil {
		return "failure"
	}
	return "success"
}
