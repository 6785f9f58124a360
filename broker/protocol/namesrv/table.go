package namesrv

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Limits and timeouts.
const (
	ExpireAfterMillis = 120_000
	MaxBrokers        = 1000
	MaxReplicas       = 100     // per broker group
	MaxTopics         = 200_000 // per broker group
	MaxKVEntries      = 10_000  // across all namespaces
	MaxKVBytes        = 64 << 10
)

// A Member is a registered replica of a broker group, identified by RocketMQ's broker name and
// broker ID. The leader has ID 0.
type Member struct {
	Cluster, Broker string
	ID              int64
	Addr            string
	Term            uint64 // raft term; 0 for Apache RocketMQ brokers
	Topics          DataVersion
}

// brokerGroup holds the replicas and topics that are registered under one broker name.
type brokerGroup struct {
	cluster string
	addrs   map[int64]*registered
	topics  map[string]catalog.Topic
	version DataVersion // version of the topics field; zero if unknown, or if topics changed after the last full registration
	masked  bool        // write permission was removed with wipeWritePerm
	term    uint64      // highest term in which a leader has registered
	elects  bool        // a Contrail group, whose followers relay to an elected leader
}

type registered struct {
	addr     string
	owner    any // connection that registered it; nil for a broker in this process
	lastSeen int64
	version  DataVersion // version of the topics that it last reported
}

// A Table is the name server's state. It is safe for concurrent use. Methods take the current time
// in Unix milliseconds as an argument.
type Table struct {
	mu      sync.RWMutex
	groups  map[string]*brokerGroup
	byTopic map[string][]string // broker names, sorted
	kv      map[string]map[string]string
	kvCount int
	changes uint64 // incremented whenever a route may have changed
	routes  routeCache
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{groups: map[string]*brokerGroup{}, byTopic: map[string][]string{}, kv: map[string]map[string]string{}}
}

// Register registers a replica with its complete list of topics. A follower's topics are used only if its broker group
// has none yet. owner identifies the replica's connection for Disconnected, and is nil for a broker in this process.
// Register fails if a limit would be exceeded, or if m claims to be the leader with a stale term.
func (t *Table) Register(now int64, m Member, topics []catalog.Topic, owner any) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(topics) > MaxTopics {
		return fmt.Errorf("cannot register broker %s: its %d topics exceed the limit of %d", m.Broker, len(topics),
			MaxTopics)
	}
	g := t.groups[m.Broker]
	if g == nil && len(t.groups) >= MaxBrokers {
		return fmt.Errorf("cannot register broker %s: the limit of %d broker names has been reached", m.Broker,
			MaxBrokers)
	}
	if g == nil {
		g = &brokerGroup{addrs: map[int64]*registered{}, topics: map[string]catalog.Topic{}}
	}
	if err := t.placeLocked(g, m, &registered{m.Addr, owner, now, m.Topics}); err != nil {
		return err
	}
	t.groups[m.Broker] = g
	if m.ID != 0 && len(g.topics) > 0 {
		return nil // only the leader can replace the group's topics
	}
	if m.Topics != (DataVersion{}) && m.Topics == g.version {
		return nil
	}
	t.changes++
	kept := make(map[string]bool, len(topics))
	for _, c := range topics {
		kept[c.Name] = true
		t.putLocked(m.Broker, g, c)
	}
	for name := range g.topics {
		if !kept[name] {
			t.dropLocked(m.Broker, g, name)
		}
	}
	g.version = m.Topics
	return nil
}

// Known reports whether the table already has the replica's topics, judging by their version. A Contrail
// follower counts as known whenever the group has topics. A Contrail replica that is known is also
// registered under its current ID; for an Apache RocketMQ broker, the call only postpones expiry.
func (t *Table) Known(now int64, m Member, owner any) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[m.Broker]
	if g == nil {
		return false, nil
	}
	if m.Term > 0 {
		known := m.ID != 0 && len(g.topics) > 0 || m.Topics != (DataVersion{}) && m.Topics == g.version
		if !known {
			return false, nil
		}
		return true, t.placeLocked(g, m, &registered{m.Addr, owner, now, m.Topics})
	}
	for _, r := range g.addrs {
		if r.addr == m.Addr {
			r.lastSeen = now
			return r.version == m.Topics, nil
		}
	}
	return false, nil
}

func (t *Table) placeLocked(g *brokerGroup, m Member, r *registered) error {
	if old := g.addrs[m.ID]; old == nil || old.addr != m.Addr || g.cluster != m.Cluster || !g.elects && m.Term > 0 {
		t.changes++
	}
	return g.place(m, r)
}

// place registers a replica under its ID, and removes any other ID of the same address. A new
// leader replaces the previous one, which is absent from routes until it registers as a follower. A
// leader with an older term has been deposed without knowing it, and is rejected.
func (g *brokerGroup) place(m Member, r *registered) error {
	if m.ID == 0 && m.Term > 0 && m.Term < g.term {
		return fmt.Errorf("cannot register broker %s at %s as the leader: its term %d is stale, the current term is %d",
			m.Broker, m.Addr, m.Term, g.term)
	}
	if g.addrs[m.ID] == nil && len(g.addrs) >= MaxReplicas {
		return fmt.Errorf("cannot register broker %s at %s: the group has reached the limit of %d replicas", m.Broker,
			m.Addr, MaxReplicas)
	}
	for id, old := range g.addrs {
		if old.addr == m.Addr {
			delete(g.addrs, id)
		}
	}
	g.cluster, g.addrs[m.ID], g.elects = m.Cluster, r, g.elects || m.Term > 0
	if m.ID == 0 {
		g.term = max(g.term, m.Term)
	}
	return nil
}

// Leader returns the address of a broker group's registered leader, or "" if there is none.
func (t *Table) Leader(broker string) string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if g := t.groups[broker]; g != nil && g.addrs[0] != nil {
		return g.addrs[0].addr
	}
	return ""
}

// Topics applies changes to a broker group's topics, and does nothing if the group is not registered. A topic with no
// queues is removed. The changes are rejected if m's term is older than the leader's, because m has then been deposed.
// New topics beyond MaxTopics are left out and reported as an error; the other changes still apply.
func (t *Table) Topics(m Member, changed []catalog.Topic) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[m.Broker]
	if g == nil {
		return nil
	}
	if m.Term > 0 && m.Term < g.term {
		return fmt.Errorf("cannot update the topics of broker %s from %s: its term %d is stale, the current term is %d",
			m.Broker, m.Addr, m.Term, g.term)
	}
	var err error
	for _, c := range changed {
		old, known := g.topics[c.Name]
		if known && old.Equal(c) && c.ReadQueues+c.WriteQueues > 0 {
			continue // brokers also announce unchanged topics, which must not invalidate the route cache
		}
		g.version = DataVersion{}
		t.changes++
		switch {
		case c.ReadQueues+c.WriteQueues == 0:
			t.dropLocked(m.Broker, g, c.Name)
		case known || len(g.topics) < MaxTopics:
			t.putLocked(m.Broker, g, c)
		default:
			err = fmt.Errorf("cannot add topic %s to broker %s: the limit of %d topics has been reached", c.Name,
				m.Broker, MaxTopics)
		}
	}
	return err
}

func (t *Table) putLocked(broker string, g *brokerGroup, c catalog.Topic) {
	g.topics[c.Name] = c
	names := t.byTopic[c.Name]
	if i, found := slices.BinarySearch(names, broker); !found {
		t.byTopic[c.Name] = slices.Insert(slices.Clone(names), i, broker)
	}
}

func (t *Table) dropLocked(broker string, g *brokerGroup, topic string) {
	delete(g.topics, topic)
	names := slices.DeleteFunc(slices.Clone(t.byTopic[topic]), func(b string) bool { return b == broker })
	t.byTopic[topic] = names
	if len(names) == 0 {
		delete(t.byTopic, topic)
	}
}

// DropTopic removes a topic from all broker groups.
func (t *Table) DropTopic(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes++
	for _, b := range t.byTopic[topic] {
		delete(t.groups[b].topics, topic)
		t.groups[b].version = DataVersion{}
	}
	delete(t.byTopic, topic)
}

// Unregister removes a replica. It matches by address, because the ID may have passed to another
// replica, and uses the ID only if m has no address.
func (t *Table) Unregister(m Member) {
	t.remove(func(name string, id int64, r *registered) bool {
		return name == m.Broker && (r.addr == m.Addr || m.Addr == "" && id == m.ID)
	})
}

// Disconnected removes the replicas that were registered with the given owner.
func (t *Table) Disconnected(owner any) {
	t.remove(func(_ string, _ int64, r *registered) bool { return r.owner == owner })
}

// Expire removes the replicas that have been silent for too long, and returns their owners.
// Replicas in this process never expire.
func (t *Table) Expire(now int64) (owners []any) {
	t.remove(func(_ string, _ int64, r *registered) bool {
		if r.owner == nil || now-r.lastSeen < ExpireAfterMillis {
			return false
		}
		owners = append(owners, r.owner)
		return true
	})
	return owners
}

func (t *Table) remove(match func(broker string, id int64, r *registered) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, g := range t.groups {
		for id, r := range g.addrs {
			if match(name, id, r) {
				delete(g.addrs, id)
				t.changes++
			}
		}
		if len(g.addrs) > 0 {
			continue
		}
		for topic := range g.topics {
			t.dropLocked(name, g, topic)
		}
		delete(t.groups, name)
	}
}

// WritePerm removes or restores write permission in all routes of a broker group. It returns the
// number of the group's topics, or false if the group is not registered.
func (t *Table) WritePerm(broker string, allowed bool) (n int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[broker]
	if g == nil {
		return 0, false
	}
	g.masked = !allowed
	t.changes++
	return len(g.topics), true
}

// MovedBy returns the topics whose keys would move between a broker group and others after a call of WritePerm, sorted by name.
func (t *Table) MovedBy(broker string, allowed bool) (topics []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[broker]
	if g == nil || g.masked != allowed {
		return nil
	}
	for name, own := range g.topics {
		if _, ofGroup := message.OwnerOf(name); ofGroup || !own.TakesSends() {
			continue
		}
		for _, other := range t.groups {
			if other != g && !other.masked && other.topics[name].TakesSends() {
				topics = append(topics, name)
				break
			}
		}
	}
	slices.Sort(topics)
	return topics
}

// These types are the JSON bodies of the protocol (org.apache.rocketmq.remoting.protocol.route).
type (
	QueueData struct {
		Broker      string `json:"brokerName"`
		Perm        int32  `json:"perm"`
		ReadQueues  int32  `json:"readQueueNums"`
		SysFlag     int32  `json:"topicSysFlag"`
		WriteQueues int32  `json:"writeQueueNums"`
	}
	BrokerData struct {
		Addrs        map[string]string `json:"brokerAddrs"` // by broker ID, as a quoted key, which every client accepts
		Broker       string            `json:"brokerName"`
		Cluster      string            `json:"cluster"`
		ActingMaster bool              `json:"enableActingMaster"`
	}
	Route struct {
		Brokers       []BrokerData        `json:"brokerDatas"`
		FilterServers map[string][]string `json:"filterServerTable"`
		OrderConf     string              `json:"orderTopicConf,omitempty"`
		Queues        []QueueData         `json:"queueDatas"`
	}
	ClusterInfo struct {
		Brokers  map[string]BrokerData `json:"brokerAddrTable"`
		Clusters map[string][]string   `json:"clusterAddrTable"`
	}
)

// Route returns a topic's queues and brokers, or false if no broker serves it.
func (t *Table) Route(topic string) (Route, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	names := t.byTopic[topic]
	r := Route{FilterServers: map[string][]string{}, OrderConf: t.kv["ORDER_TOPIC_CONFIG"][topic]}
	for _, name := range names {
		g := t.groups[name]
		c := g.topics[topic]
		if g.masked {
			c.Perm &^= catalog.PermWrite
		}
		r.Queues = append(r.Queues, QueueData{name, c.Perm, c.ReadQueues, c.SysFlag, c.WriteQueues})
		r.Brokers = append(r.Brokers, g.routeData(name))
	}
	return r, len(names) > 0
}

// routeData returns the group's entry for a route. While there is no leader, a follower is also
// listed as ID 0, because it relays requests as soon as a leader is elected. A producer that found
// no leader in the route would stop sending to the group until its next refresh, 30 s later.
func (g *brokerGroup) routeData(name string) BrokerData {
	d := g.data(name)
	if g.addrs[0] == nil && g.elects {
		d.Addrs["0"] = g.addrs[slices.Min(slices.Collect(maps.Keys(g.addrs)))].addr
	}
	return d
}

func (g *brokerGroup) data(name string) BrokerData {
	d := BrokerData{Addrs: map[string]string{}, Broker: name, Cluster: g.cluster}
	for id, r := range g.addrs {
		d.Addrs[strconv.FormatInt(id, 10)] = r.addr
	}
	return d
}

// Cluster returns all broker groups and the clusters that they belong to.
func (t *Table) Cluster() ClusterInfo {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := ClusterInfo{Brokers: map[string]BrokerData{}, Clusters: map[string][]string{}}
	for name, g := range t.groups {
		c.Brokers[name] = g.data(name)
		c.Clusters[g.cluster] = append(c.Clusters[g.cluster], name)
	}
	for _, names := range c.Clusters {
		slices.Sort(names)
	}
	return c
}

// AllTopics returns the sorted topic names of a cluster, or of all clusters if cluster is "".
func (t *Table) AllTopics(cluster string) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := []string{}
	for topic, names := range t.byTopic {
		if cluster == "" || slices.ContainsFunc(names, func(b string) bool { return t.groups[b].cluster == cluster }) {
			out = append(out, topic)
		}
	}
	sort.Strings(out)
	return out
}

// Names returns the sorted names of all clusters and broker groups, and an arbitrary group that has a leader.
func (t *Table) Names() (names []string, led BrokerData) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	seen := map[string]bool{}
	for name, g := range t.groups {
		seen[name], seen[g.cluster] = true, true
		if g.addrs[0] != nil {
			led = g.data(name)
		}
	}
	for n := range seen {
		names = append(names, n)
	}
	sort.Strings(names)
	return names, led
}

// PutKV stores a value.
func (t *Table) PutKV(namespace, key, value string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := len(namespace) + len(key) + len(value); n > MaxKVBytes {
		return fmt.Errorf("KV entry of %d bytes exceeds the limit of %d", n, MaxKVBytes)
	}
	if _, old := t.kv[namespace][key]; !old {
		if t.kvCount >= MaxKVEntries {
			return fmt.Errorf("the limit of %d KV entries has been reached", MaxKVEntries)
		}
		t.kvCount++
	}
	if t.kv[namespace] == nil {
		t.kv[namespace] = map[string]string{}
	}
	t.kv[namespace][key] = value
	t.changes++ // routes include the ORDER_TOPIC_CONFIG namespace
	return nil
}

// KV looks up a value.
func (t *Table) KV(namespace, key string) (string, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	v, ok := t.kv[namespace][key]
	return v, ok
}

// DeleteKV removes a value.
func (t *Table) DeleteKV(namespace, key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.kv[namespace][key]; ok {
		t.kvCount--
		t.changes++
		delete(t.kv[namespace], key)
		if len(t.kv[namespace]) == 0 {
			delete(t.kv, namespace)
		}
	}
}

// Namespace returns a copy of all keys and values in a namespace.
func (t *Table) Namespace(namespace string) map[string]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := make(map[string]string, len(t.kv[namespace]))
	maps.Copy(out, t.kv[namespace])
	return out
}
