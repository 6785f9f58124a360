package metrics

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue

	retryPrefix = message.RetryPrefix
	// anyTopic is the topic label of a value that is not broken down by topic.
	anyTopic = "_all"
)

// RocketMQ's permission bits.
const (
	permRead      = 4
	permReadWrite = 6
)

func (s *scrape) topics(maxSized int, decay float64) {
	topics := s.ledger.updateTopics(s.o.Source, decay)
	s.emit("rocketmq_topic_number", "Number of topics.", gauge, float64(len(topics)))
	var exported []*topicTally
	summed := 0
	for _, t := range topics {
		if t.exported(s.ledger) {
			exported = append(exported, t)
		}
		if !t.selected {
			summed++
		}
	}
	slices.SortFunc(exported, func(a, b *topicTally) int { return cmp.Compare(a.name, b.name) })
	for _, t := range exported {
		s.emitStored(t.own(), t.name, t.kind, t.system)
	}
	for _, k := range s.ledger.activeSums(familyIn) {
		s.emitStored(s.ledger.sums[k].counts, k.topic, k.kind, k.system)
	}
	s.summed("topics", summed)
	s.sizes(topics, maxSized)
	permission := permReadWrite
	if s.node.Stopped != "" || !s.node.Leader {
		permission = permRead
	}
	s.emit("rocketmq_broker_permission", "Broker permission bits: 4 is read-only, 6 is read and write.", gauge, float64(permission))
}

func (s *scrape) summed(what string, n int) {
	s.emitOwn("metrics_summed",
		"Number of topics or consumer groups that have no dedicated series and are summed under _other.",
		gauge, float64(n), "of", what)
}

func (s *scrape) emitStored(c counts, topic, kind string, system bool) {
	labels := []string{"topic", topic, "message_type", kind, "is_system", boolText(system)}
	s.emit("rocketmq_messages_in_total", "Messages stored since the process started.", counter, float64(c[0]), labels...)
	s.emit("rocketmq_throughput_in_total", "Bytes of messages stored since the process started.", counter, float64(c[1]),
		labels...)
}

// deliveries emits the delivery counters by topic and consumer group.
func (s *scrape) deliveries() {
	l := s.ledger
	for _, o := range s.o.Source.InspectOut() {
		to := seriesKey{family: familyOut, topic: l.topic(o.Topic), group: l.group(o.Group), system: o.System,
			retry: strings.HasPrefix(o.Topic, retryPrefix)}
		if to.group == other && to.retry {
			to.topic = other
		}
		named := to.topic == o.Topic && to.group == o.Group && o.Topic != other
		t := l.track(l.out, [2]string{o.Topic, o.Group},
			counts{o.Messages, o.Bytes, o.Leases, o.Acks, o.Revived}, named, to)
		if t.exported(l) {
			s.emitDelivered(t.own(), seriesKey{topic: o.Topic, group: o.Group, retry: to.retry, system: o.System})
		}
	}
	l.pruneOut()
	for _, k := range l.activeSums(familyOut) {
		s.emitDelivered(l.sums[k].counts, k)
	}
}

func (s *scrape) emitDelivered(c counts, of seriesKey) {
	labels := []string{"topic", of.topic, "consumer_group", of.group, "is_retry", boolText(of.retry),
		"is_system", boolText(of.system)}
	s.emit("rocketmq_messages_out_total", "Messages delivered to consumers since the process started.", counter, float64(c[0]),
		labels...)
	s.emit("rocketmq_throughput_out_total", "Bytes of messages delivered to consumers since the process started.", counter,
		float64(c[1]), labels...)
	s.popped(c, of)
}

// allTopics is the topic label of a size histogram that covers a whole message type.
const allTopics = "_all"

// sizes emits a size histogram for each topic that has received messages or, if there are more than
// maxSized of them, for each message type.
func (s *scrape) sizes(topics []*topicTally, maxSized int) {
	var each []*topicTally
	for _, t := range topics {
		if t.sizes != (sizes{}) {
			each = append(each, t)
		}
	}
	if len(each) <= maxSized {
		slices.SortFunc(each, func(a, b *topicTally) int { return cmp.Compare(a.name, b.name) })
		for _, t := range each {
			s.size(t.name, t.kind, t.sizes, t.now[1])
		}
		return
	}
	for _, kind := range slices.Sorted(maps.Keys(s.ledger.sizes)) {
		if all := s.ledger.sizes[kind]; all.counts != (sizes{}) {
			s.size(allTopics, kind, all.counts, all.bytes)
		}
	}
}

func (s *scrape) size(topic, kind string, z sizes, bytes int64) {
	count, buckets := uint64(0), make(map[float64]uint64, len(queue.SizeBounds))
	for i, n := range z {
		count += n
		if i < len(queue.SizeBounds) {
			buckets[float64(queue.SizeBounds[i])] = count
		}
	}
	for _, name := range s.spellings("rocketmq_message_size", "_bytes") {
		s.histogram(name, "Size of stored messages, including their properties, in bytes.", count,
			float64(bytes), buckets, "topic", topic, "message_type", kind)
	}
}

func messageType(kind string) string {
	if kind != "" {
		return strings.ToLower(kind)
	}
	return "normal"
}

func (s *scrape) groups(decay float64) {
	groups := s.o.Source.InspectGroupLags()
	s.known, s.names = make(map[string]*inspect.GroupLag, len(groups)), make(map[string]string, len(groups))
	slices.SortFunc(groups, func(a, b inspect.GroupLag) int { return cmp.Compare(a.Name, b.Name) })
	s.emit("rocketmq_consumer_group_number", "Number of consumer groups.", gauge, float64(len(groups)))
	s.ledger.updateGroups(groups, decay)
	var rest otherGroups
	for i := range groups {
		g := &groups[i]
		s.known[g.Name], s.names[g.Name] = g, s.ledger.group(g.Name)
		if s.names[g.Name] == other {
			rest.add(g)
		} else {
			s.group(g.Name, g.System, s.lagsByTopic(&g.Group), g.OldestWaiting, g.OldestReady)
		}
		s.groupLag(g)
	}
	s.others(&rest)
	s.summed("groups", rest.groups)
}

// topicLag is a consumer group's backlog in one topic.
type topicLag struct {
	topic                string
	retry                bool
	lag, inflight, ready int64
}

func (s *scrape) group(name string, isSystem bool, lags []topicLag, oldestWaiting, oldestReady int64) {
	system := boolText(isSystem)
	lagging := topicLag{}
	for _, p := range lags {
		labels := []string{"consumer_group", name, "topic", p.topic, "is_retry", boolText(p.retry), "is_system", system}
		s.emit("rocketmq_consumer_lag_messages", "Messages that the group has not acknowledged.", gauge, float64(p.lag),
			labels...)
		s.emit("rocketmq_consumer_inflight_messages", "Messages that were delivered but not yet acknowledged.", gauge,
			float64(p.inflight), labels...)
		s.emit("rocketmq_consumer_ready_messages", "Messages that have not been delivered yet.", gauge, float64(p.ready), labels...)
		if p.lag > 0 && lagging.topic == "" {
			lagging = p
		} else if p.lag > 0 {
			lagging = topicLag{topic: anyTopic}
		}
	}
	if len(lags) == 0 {
		return
	}
	if lagging.topic == "" { // no topic has a backlog
		lagging = topicLag{topic: anyTopic}
		if len(lags) == 1 {
			lagging = lags[0]
		}
	}
	labels := []string{"consumer_group", name, "topic", lagging.topic, "is_retry", boolText(lagging.retry),
		"is_system", system}
	s.emitWithUnit("rocketmq_consumer_lag_latency", "_milliseconds",
		"Age of the oldest message that the group has not acknowledged, in ms.", gauge, 1000*s.secondsSince(oldestWaiting),
		labels...)
	s.emitWithUnit("rocketmq_consumer_queueing_latency", "_milliseconds",
		"Age of the oldest message that has not been delivered to the group, in ms.", gauge, 1000*s.secondsSince(oldestReady),
		labels...)
}

// lagsByTopic sums a group's queues by topic.
func (s *scrape) lagsByTopic(g *inspect.Group) (lags []topicLag) {
	for i := range g.Queues {
		q := &g.Queues[i]
		lags = addQueueLag(lags, s.ledger.topic(q.Topic), q)
	}
	return lags
}

// addQueueLag adds a queue's backlog to the entry for its topic.
func addQueueLag(lags []topicLag, topic string, q *inspect.GroupQueue) []topicLag {
	retry := strings.HasPrefix(q.Topic, retryPrefix)
	at := slices.IndexFunc(lags, func(p topicLag) bool { return p.topic == topic && p.retry == retry })
	if at < 0 {
		at, lags = len(lags), append(lags, topicLag{topic: topic, retry: retry})
	}
	p := &lags[at]
	p.lag += q.Lag
	p.inflight += q.InFlight
	p.ready += q.Lag - q.InFlight
	return lags
}

// clientKind is the label set of a connection metric.
type clientKind struct{ language, version, protocol, group, mode, system string }

var consumeModes = map[string]string{"CONSUME_ACTIVELY": "pull", "CONSUME_PASSIVELY": "push", "CONSUME_POP": "pop"}

func (s *scrape) clients() {
	producers, consumers := map[clientKind]int{}, map[clientKind]int{}
	for _, c := range s.o.Source.InspectClients() {
		kind := clientKind{language: strings.ToLower(c.Language), version: strings.ToLower(c.Version),
			protocol: strings.ToLower(c.Protocol)}
		if len(c.ProducerOf) > 0 {
			producers[kind]++
		}
		for _, name := range c.ConsumerOf {
			kind.group, kind.mode, kind.system = name, "", boolText(false)
			if label := s.names[name]; label != "" {
				kind.group = label
			}
			if g := s.known[name]; g != nil {
				kind.mode, kind.system = consumeModes[g.ConsumeType], boolText(g.System)
			}
			consumers[kind]++
		}
	}
	for _, w := range sorted(producers) {
		s.emit("rocketmq_producer_connections", "Number of producer connections.", gauge, float64(producers[w]),
			"language", w.language, "version", w.version, "protocol_type", w.protocol)
	}
	for _, w := range sorted(consumers) {
		s.emit("rocketmq_consumer_connections", "Number of consumer connections.", gauge, float64(consumers[w]),
			"language", w.language, "version", w.version, "protocol_type", w.protocol, "consumer_group", w.group,
			"consume_mode", w.mode, "is_system", w.system)
	}
}

func sorted(m map[clientKind]int) []clientKind {
	all := make([]clientKind, 0, len(m))
	for w := range m {
		all = append(all, w)
	}
	slices.SortFunc(all, func(a, b clientKind) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.language, b.language),
			cmp.Compare(a.version, b.version), cmp.Compare(a.protocol, b.protocol), cmp.Compare(a.mode, b.mode))
	})
	return all
}

func (s *scrape) latencies() {
	if s.o.Latency == nil {
		return
	}
	s.o.Latency.each(func(l *latency, rest bool) {
		count, sum, buckets := l.cumulative()
		if count == 0 {
			return
		}
		request, response, protocol := requestName(l.code), responseName(l.response), "remoting"
		if rest {
			request, response = "other", "other"
		}
		if l.code == GRPCSend {
			protocol = "grpc"
		}
		for _, name := range s.spellings("rocketmq_rpc_latency", "_milliseconds") {
			s.histogram(name, "Time taken to respond to requests, in ms.", count, sum, buckets,
				"protocol_type", protocol, "request_code", request, "response_code", response,
				"is_long_polling", boolText(l.longPolling), "result", "success")
		}
	})
}

// GRPCSend is the request code under which RPCLatency records gRPC SendMessage calls. They report
// failures in the response body, which the generic gRPC metrics do not see.
const GRPCSend = -1

// requestNames maps request codes to RocketMQ's names for them. Other codes are labeled with their number.
var requestNames = map[int32]string{
	10: "send_message", 11: "pull_message", 12: "query_message", 14: "query_consumer_offset",
	15: "update_consumer_offset", 17: "update_and_create_topic",
	21: "get_all_topic_config", 26: "get_broker_config", 28: "get_broker_runtime_info",
	29: "search_offset_by_timestamp", 30: "get_max_offset", 31: "get_min_offset",
	32: "get_earliest_msg_storetime", 33: "view_message_by_id", 34: "heart_beat", 35: "unregister_client",
	38: "get_consumer_list_by_group", 41: "lock_batch_mq",
	42: "unlock_batch_mq", 46: "check_client_config", 200: "update_and_create_subscriptiongroup",
	201: "get_all_subscriptiongroup_config", 202: "get_topic_stats_info",
	203: "get_consumer_connection_list", 204: "get_producer_connection_list", 207: "delete_subscriptiongroup",
	208: "get_consume_stats", 215: "delete_topic_in_broker",
	300: "query_topic_consume_by_who", 305: "get_system_topic_list_from_broker", 310: "send_message_v2",
	320: "send_batch_message", 351: "get_topic_config",
	352: "get_subscriptiongroup_config", 361: "lite_pull_message", GRPCSend: "send_message",
}

func requestName(code int32) string {
	if name, ok := requestNames[code]; ok {
		return name
	}
	return strconv.Itoa(int(code))
}

var responseNames = map[int32]string{
	0: "success", 1: "system_error", 2: "system_busy", 3: "request_code_not_supported", 10: "flush_disk_timeout",
	11: "slave_not_available", 12: "flush_slave_timeout",
	13: "message_illegal", 14: "service_not_available", 15: "version_not_supported", 16: "no_permission",
	17: "topic_not_exist", 19: "pull_not_found",
	20: "pull_retry_immediately", 21: "pull_offset_moved", 22: "query_not_found", 23: "subscription_parse_failed",
	24: "subscription_not_exist", 25: "subscription_not_latest",
	26: "subscription_group_not_exist", 206: "consumer_not_online", 215: "flow_control",
	// gRPC status codes
	20000: "success", 30000: "multiple_results", 42900: "too_many_requests", 50000: "internal_error",
	50001: "internal_server_error", 50002: "ha_not_available",
	50400: "proxy_timeout", 50401: "master_persistence_timeout", 50402: "slave_persistence_timeout",
}

func responseName(code int32) string {
	if name, ok := responseNames[code]; ok {
		return name
	}
	return strconv.Itoa(int(code))
}
