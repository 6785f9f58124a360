package migrate

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

const codeConsumerNotOnline = 206

type connection struct {
	ID       string `json:"clientId"`
	Language string `json:"language"`
	Version  int32  `json:"version"`
}

// A reader is a consumer group as one broker sees it.
type reader struct {
	name          string
	Clients       []connection        `json:"connectionSet"`
	Model         string              `json:"messageModel"`
	Subscriptions map[string]struct{} `json:"subscriptionTable"` // by topic
}

func (r *reader) broadcasts() bool { return r.Model == "BROADCASTING" }

func (s *server) reader(group string) (reader, error) {
	r := reader{name: group}
	err := s.get(&r, wire.ConsumerConnections, "consumerGroup", group)
	if rejected(err, codeConsumerNotOnline) {
		err = nil
	}
	return r, err
}

// readerNames returns the groups that subscribe to a topic or have offsets in it, except those in ignore.
func (s *server) readerNames(topic string, ignore []string) ([]string, error) {
	var who struct{ GroupList []string }
	if err := s.get(&who, wire.TopicConsumeByWho, "topic", topic); err != nil {
		return nil, err
	}
	if owner, ok := message.OwnerOf(topic); ok && strings.HasPrefix(topic, message.RetryPrefix) && len(who.GroupList) == 0 {
		who.GroupList = []string{owner}
	}
	slices.Sort(who.GroupList)
	return slices.DeleteFunc(who.GroupList, func(name string) bool { return service.IsSystemGroup(name) || slices.Contains(ignore, name) }), nil
}

// readers describes the groups of readerNames.
func (s *server) readers(topic string, ignore []string) (all []reader, err error) {
	groups, err := s.readerNames(topic, ignore)
	if err != nil {
		return nil, err
	}
	for _, name := range groups {
		r, err := s.reader(name)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// untracked returns the running groups on Apache that have neither a subscription nor an offset, and that readers therefore misses.
// The brokers' topics must be loaded.
func (s *session) untracked(all *admin.Settings, ignore []string) ([]string, error) {
	var groups []reader
	for _, b := range s.old {
		for _, name := range names(all.Groups) {
			r, err := b.reader(name)
			if err != nil {
				return nil, err
			}
			groups = append(groups, r)
			s.noteLive(r.name, len(r.Clients) > 0)
		}
	}
	known := slices.Clone(ignore)
	for _, topic := range names(all.Topics) {
		if len(untracked(groups, known)) == 0 {
			break
		}
		for _, b := range holders(s.old, topic) {
			readers, err := b.readers(topic, known)
			if err != nil {
				return nil, err
			}
			for _, r := range readers {
				known = append(known, r.name)
			}
		}
	}
	return untracked(groups, known), nil
}

// eachReader calls f for each group that reads a topic on Apache, and each broker group where the topic is readable here.
func (s *session) eachReader(topic string, ignore []string, f func(*reader, *server) error) error {
	seen := slices.Clone(ignore)
	for _, from := range holders(s.old, topic) {
		readers, err := from.readers(topic, seen)
		for _, r := range readers {
			seen = append(seen, r.name)
			for _, b := range s.own {
				if err == nil && b.topics[topic].Perm&catalog.PermRead != 0 {
					err = f(&r, b)
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// firstUnread returns a queue of a topic in one of this cluster's broker groups that a group was not reading around a time, or -1.
func (s *session) firstUnread(group string, b *server, topic string, at time.Time) (int32, error) {
	var g inspect.Group
	if err := b.get(&g, wire.InspectGroup, "consumerGroup", group); rejected(err, service.CodeSubscriptionGroupMissing) {
		return 0, nil
	} else if err != nil {
		return -1, err
	}
	return firstUnread(&g, b.topics[topic], at), nil
}

// progress returns the sum of a group's offsets in a topic on Apache.
func (s *session) progress(group, topic string) (sum int64, err error) {
	for _, b := range holders(s.old, topic) {
		for q := range b.topics[topic].ReadQueues {
			at, err := b.committed(group, topic, q)
			if err != nil {
				return 0, err
			}
			sum += max(at, 0)
		}
	}
	return sum, nil
}

// A report is a consumer's own description of its state.
type report struct {
	ordered, orderKnown bool
	offsets             map[service.QueueKey]int64 // of the queues that it reads
}

// reporting serializes the requests to each client. The Java client builds a report on one of the few threads that also
// handle its responses, and may wait there for a response, so concurrent reports can stall it.
var reporting [64]sync.Mutex

func (s *server) report(group, client string) (report, error) {
	mu := &reporting[int(digestOf(client)[0])%len(reporting)]
	mu.Lock()
	defer mu.Unlock()
	r, err := s.do(wire.ConsumerRunningInfo, nil, "consumerGroup", group, "clientId", client, "jstackEnable", false)
	if err != nil {
		return report{}, blocker("no-report", "group", group, "client", client, "error", err.Error())
	}
	return parseReport(r.body), nil
}

// A ConsumerRunningInfo is not JSON, because its maps have objects as keys. Some clients put those in quotes.
var (
	reportedOrder = regexp.MustCompile(`"PROP_CONSUME_?ORDERLY":\s*"?(true|false)`)
	reportedQueue = regexp.MustCompile(`(\{[^{}]*\})"?:\s*\{[^{}]*"commitOffset":\s*(-?\d+)`)
)

func parseReport(body []byte) report {
	r := report{offsets: map[service.QueueKey]int64{}}
	if m := reportedOrder.FindSubmatch(body); m != nil {
		r.ordered, r.orderKnown = string(m[1]) == "true", true
	}
	for _, m := range reportedQueue.FindAllStringSubmatch(string(body), -1) {
		var q service.QueueKey
		if wire.Unmarshal([]byte(strings.ReplaceAll(m[1], `\"`, `"`)), &q) == nil {
			r.offsets[q], _ = strconv.ParseInt(m[2], 10, 64)
		}
	}
	return r
}

// A backlog describes the messages of a topic on some brokers.
type backlog struct {
	end     int64            // sum of the queues' end offsets
	total   int64            // sum of groups
	groups  map[string]int64 // unconsumed messages, if there are any
	unread  bool             // a broker has messages but no group for them
	offline []string         // those of groups that have no consumer
}

func backlogOf(brokers []*server, topic string, ignore []string) (backlog, error) {
	l := backlog{groups: map[string]int64{}}
	for _, b := range holders(brokers, topic) {
		spans := map[int32][2]int64{}
		for q := range queueCount(b.topics[topic]) {
			from, to, err := b.span(topic, q)
			if err != nil {
				return l, err
			}
			l.end += to
			if to > from {
				spans[q] = [2]int64{from, to}
			}
		}
		if len(spans) == 0 {
			continue
		}
		readers, err := b.readers(topic, ignore)
		if err != nil {
			return l, err
		}
		l.unread = l.unread || len(readers) == 0
		for _, r := range readers {
			n, err := b.lag(&r, topic, spans)
			if err != nil {
				return l, err
			}
			if n > 0 {
				l.total, l.groups[r.name] = l.total+n, l.groups[r.name]+n
			}
			if n > 0 && len(r.Clients) == 0 && !slices.Contains(l.offline, r.name) {
				l.offline = append(l.offline, r.name)
			}
		}
	}
	return l, nil
}

// lag counts the messages in spans that a group has not consumed. Broadcasting consumers keep their own offsets, so each
// of them is asked.
func (s *server) lag(r *reader, topic string, spans map[int32][2]int64) (n int64, err error) {
	if !r.broadcasts() {
		for q, span := range spans {
			at, err := s.committed(r.name, topic, q)
			if err != nil {
				return 0, err
			}
			n += max(0, span[1]-max(span[0], at))
		}
		return n, nil
	}
	for _, c := range r.Clients {
		report, err := s.report(r.name, c.ID)
		if err != nil {
			return 0, err
		}
		for q, span := range spans {
			n += max(0, span[1]-max(span[0], report.offsets[service.QueueKey{Topic: topic, Broker: s.name, QueueID: q}]))
		}
	}
	return n, nil
}
