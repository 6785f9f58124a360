package dev

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/journey"
)

// brokerState is the part of the node's state that explains why a message was not received. It never decides whether one was.
type brokerState interface {
	InspectTopics() []inspect.Topic
	InspectGroup(name string) (inspect.Group, bool)
	InspectNode() inspect.Node
	Read(brokerGroup, topic string, queue int32, from int64, limit int) ([]message.View, error)
}

// maxNamedGroups limits the groups whose reasons a row lists.
const maxNamedGroups = 4

// unreceived lists the messages that were due, and that the broker has handed to no consumer group.
func (w *witness) unreceived(b brokerState) *section {
	l := &unreceivedList{listing: newListing("messages that no group received", b), topics: b.InspectTopics()}
	described := map[string]inspect.Topic{}
	for _, t := range l.topics {
		described[t.Name] = t
	}
	for _, name := range slices.Sorted(maps.Keys(w.topics)) { // the broker does not list a topic that is being deleted
		if t := described[name]; !t.System && !belongsToGroup(name) { // the original of a retry was received
			l.addTopic(w.topics[name], t.Groups)
		}
	}
	for _, t := range w.deleted {
		for _, q := range t.queues {
			if n := q.countUnreceived(); n > 0 {
				l.add(t.name, "its topic was deleted", n)
			}
		}
	}
	return &l.section
}

type unreceivedList struct {
	listing
	topics []inspect.Topic
}

type queueName struct {
	topic string
	id    int32
}

func (q *queueRecord) words() int64 { return (q.count + wordBits - 1) / wordBits }

// unreceived returns word i of the set of messages that no group has received.
func (q *queueRecord) unreceived(i int64) uint64 { return below(q.count, i) &^ q.received.word(i) }

func (q *queueRecord) countUnreceived() (n int64) {
	for i := range q.words() {
		n += int64(bits.OnesCount64(q.unreceived(i)))
	}
	return n
}

// addTopic adds a topic's unreceived messages. groups are those that have offsets in it or are connected. Consumers that broadcast
// or keep their own offsets leave neither behind.
func (l *unreceivedList) addTopic(t *topicRecord, groups []string) {
	groups = slices.Clone(groups)
	for _, q := range t.queues {
		for _, r := range q.readers {
			groups = append(groups, r.group)
		}
	}
	slices.Sort(groups)
	groups = slices.DeleteFunc(slices.Compact(groups), func(name string) bool { return name == service.ToolsGroup })
	for _, id := range slices.Sorted(maps.Keys(t.queues)) {
		if q := t.queues[id]; q.countUnreceived() > 0 {
			l.addQueue(queueName{t.name, id}, q, groups)
		}
	}
}

// addQueue adds a queue's unreceived messages. It takes those of a word that have the same reasons together.
func (l *unreceivedList) addQueue(name queueName, q *queueRecord, groups []string) {
	others := max(0, len(groups)-maxNamedGroups)
	var readers []reader
	for _, group := range groups[:len(groups)-others] {
		r := reader{group: group}
		if known := q.readerOf(group); known != nil {
			r = *known
		}
		r.reached = max(r.reached, l.progressOf(group)[name].Committed-q.first)
		readers = append(readers, r)
	}
	common := l.commonReason(name, q, groups)
	for i := range q.words() {
		for left := q.unreceived(i); left != 0; {
			reason, alike := common, left
			if common == "" {
				reason, alike = explainLowest(left, i, readers, others)
			}
			r := l.add(name.topic, reason, int64(bits.OnesCount64(alike)))
			l.addKeys(r, name, q.first, alike, i)
			left &^= alike
		}
	}
}

// commonReason returns the reason that holds for every unreceived message of a queue, or "" if each group has its own.
func (l *unreceivedList) commonReason(name queueName, q *queueRecord, groups []string) string {
	switch {
	case message.IsLite(name.id) && len(q.readers) == 0: // a group subscribes to single lite topics
		return "no group has read its lite topic"
	case len(groups) > 0:
		return ""
	}
	for _, t := range l.topics {
		if len(t.Groups) > 0 && journey.SimilarNames(name.topic, t.Name) {
			return fmt.Sprintf("no group subscribes to it, but %s subscribes to %s", t.Groups[0], t.Name)
		}
	}
	return "no group subscribes to it"
}

// explainLowest returns why the readers have not received the first message in word i of a set, and all messages of that word with the
// same reasons. others is the number of further groups.
func explainLowest(word uint64, i int64, readers []reader, others int) (reason string, alike uint64) {
	first, alike := word&-word, word
	var reasons []string
	for _, r := range readers {
		filtered, passed := r.filtered.word(i), below(r.reached, i)
		switch {
		case filtered&first != 0:
			reasons, alike = append(reasons, "filtered out by "+r.group), alike&filtered
		case passed&first != 0:
			reasons, alike = append(reasons, "skipped by "+r.group), alike&passed&^filtered
		default:
			reasons, alike = append(reasons, "still waiting for "+r.group), alike&^passed
		}
	}
	if others > 0 {
		reasons = append(reasons, fmt.Sprintf("and %d more", others))
	}
	return strings.Join(reasons, "; "), alike
}
