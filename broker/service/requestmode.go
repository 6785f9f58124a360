package service

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Request modes, which determine whether a group pulls or pops a topic
// (org.apache.rocketmq.broker.loadbalance.MessageRequestModeManager). A mode is stored in the log
// as an attribute of the topic, and survives changes to the topic's other settings.
const (
	ModePull = "PULL"
	ModePop  = "POP"
	maxModes = 1000 // modes per topic
)

// RequestMode is a group's mode for a topic (SetMessageRequestModeRequestBody).
type RequestMode struct {
	Topic    string `json:"topic"`
	Group    string `json:"consumerGroup"`
	Mode     string `json:"mode" enum:"PULL,POP"`
	PopShare int32  `json:"popShareQueueNum"` // number of other clients whose queues a client also pops; all if <= 0
}

// SetRequestMode sets a group's request mode for a topic (code 401).
func (s *Admin) SetRequestMode(ctx context.Context, m RequestMode) *core.Error {
	if err := s.store.LeaderOnly(); err != nil {
		return err
	}
	if strings.HasPrefix(m.Topic, RetryPrefix) {
		return core.Reject(core.CodeNoPermission, "retry topic is not allowed to set mode")
	}
	if m.Mode != ModePull && m.Mode != ModePop {
		return core.Reject(core.CodeInvalidParameter, "invalid mode %.40q: must be %s or %s", m.Mode, ModePull, ModePop)
	}
	if err := checkName("group", m.Group, GroupMax); err != nil {
		return err
	}
	if _, ok := s.store.Catalog.Topic(m.Topic); !ok {
		return core.Reject(core.CodeTopicNotExist, "topic[%s] not exist", m.Topic)
	}
	if _, err := s.EnsureGroup(ctx, m.Group); err != nil {
		return err
	}
	defer s.lockTopic(m.Topic)()
	e, ok := s.store.Catalog.Topic(m.Topic)
	if !ok {
		return core.Reject(core.CodeTopicNotExist, "topic[%s] not exist", m.Topic)
	}
	t := e.Topic
	t.Attributes = maps.Clone(t.Attributes)
	if t.Attributes == nil {
		t.Attributes = map[string]string{}
	}
	t.Attributes[catalog.RequestModePrefix+m.Group] = m.Mode + " " + strconv.Itoa(int(m.PopShare))
	if n := len(modesOf(t)); n > maxModes {
		return core.Reject(core.CodeSystemError,
			"cannot set the mode of group [%s]: topic[%s] has reached the limit of %d modes",
			m.Group, m.Topic, maxModes)
	}
	return s.putTopicLocked(ctx, t)
}

// RequestModeOf returns a group's request mode for a topic. The default is PULL.
func (s *Admin) RequestModeOf(topic, group string) RequestMode {
	e, _ := s.store.Catalog.Topic(topic)
	if text, ok := e.Attributes[catalog.RequestModePrefix+group]; ok {
		return parseMode(topic, group, text)
	}
	return RequestMode{Topic: topic, Group: group, Mode: ModePull}
}

func parseMode(topic, group, text string) RequestMode {
	mode, share, _ := strings.Cut(text, " ")
	n, _ := strconv.ParseInt(share, 10, 32) // an invalid number yields 0, which shares with all
	return RequestMode{topic, group, mode, int32(n)}
}

func modesOf(t catalog.Topic) (out []RequestMode) {
	for name, text := range t.Attributes {
		if group, ok := strings.CutPrefix(name, catalog.RequestModePrefix); ok {
			out = append(out, parseMode(t.Name, group, text))
		}
	}
	return out
}

// RequestModes returns all explicitly set modes, keyed by topic and then by group (code 402).
func (s *Admin) RequestModes() map[string]map[string]RequestMode {
	out := map[string]map[string]RequestMode{}
	for _, t := range s.Topics() {
		for _, m := range modesOf(t) {
			if out[t.Name] == nil {
				out[t.Name] = map[string]RequestMode{}
			}
			out[t.Name][m.Group] = m
		}
	}
	return out
}

// strategies maps the names of the queue assignment strategies to their implementations
// (org.apache.rocketmq.client.consumer.rebalance).
var strategies = map[string]func(at, clients int, queues []QueueKey) []QueueKey{"AVG": averagely,
	"AVG_BY_CIRCLE": byCircle}

// Assign returns the queues that a client should consume (QueryAssignmentProcessor). queues lists the
// topic's queues in the whole cluster and clients lists the group's clients; both must be sorted. It
// returns false if no assignment can be computed, in which case the client keeps its current one.
func Assign(m RequestMode, strategy, client string, queues []QueueKey, clients []string) ([]QueueKey, bool) {
	allocate, at := strategies[strategy], slices.Index(clients, client)
	switch {
	case allocate == nil || len(queues) == 0 || len(clients) == 0:
		return nil, false
	case m.Mode == ModePop && (m.PopShare <= 0 || int(m.PopShare) >= len(clients)-1):
		return wholeBrokers(queues), true
	case at < 0:
		return nil, true
	case m.Mode == ModePop && len(clients) > len(queues):
		return queues[at%len(queues) : at%len(queues)+1], true
	}
	out := slices.Clone(allocate(at, len(clients), queues))
	for i := 1; m.Mode == ModePop && i <= int(m.PopShare); i++ {
		out = append(out, allocate((at+i)%len(clients), len(clients), queues)...)
	}
	return out, true
}

// wholeBrokers returns one entry per broker group, with the queue ID that means any queue.
func wholeBrokers(queues []QueueKey) (out []QueueKey) {
	for _, q := range queues {
		q.QueueID = pop.AnyQueue
		if !slices.Contains(out, q) {
			out = append(out, q)
		}
	}
	return out
}

func averagely(at, clients int, queues []QueueKey) []QueueKey {
	n, more := len(queues)/clients, len(queues)%clients
	from := at*n + min(at, more)
	if at < more {
		n++
	}
	return queues[from : from+n]
}

func byCircle(at, clients int, queues []QueueKey) (out []QueueKey) {
	for ; at < len(queues); at += clients {
		out = append(out, queues[at])
	}
	return out
}
