package group

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/base/changed"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// The heartbeat timeout and the registry's size limits.
const (
	ExpireAfterMillis = 120_000
	groupsPerConn     = 1000
	MaxSubscriptions  = 1000 // of one consumer
	GroupsMax         = 200_000
)

// Conn is a client connection. It is used as a map key, so implementations should be pointers.
type Conn interface {
	// Notify tells the client, as soon as the connection allows, that a group's members have
	// changed. It must not block.
	Notify(group string)
}

// Identity describes a client, apart from its groups.
type Identity struct {
	ClientID, Addr, Protocol, Language, Version string
	// Settings holds the settings sent to a gRPC client, or nil. The frontend limits their size,
	// and replaces the value instead of modifying it.
	Settings *inspect.ClientSettings
	// NoStream marks a gRPC client that sends heartbeats, but has no telemetry stream on which it could get a transaction
	// check. The Go SDK takes up to five minutes to replace a broken stream.
	NoStream bool
}

// Heartbeat is RocketMQ's HeartbeatData.
type Heartbeat struct {
	ClientID  string         `json:"clientID"`
	Producers []ProducerData `json:"producerDataSet"`
	Consumers []ConsumerData `json:"consumerDataSet"`
}

// ProducerData is one producer group of a heartbeat.
type ProducerData struct {
	Group string `json:"groupName"`
}

// ConsumerData is one consumer group of a heartbeat. The enum tags are for wire.Unmarshal.
type ConsumerData struct {
	Group         string         `json:"groupName"`
	ConsumeType   string         `json:"consumeType" enum:"CONSUME_ACTIVELY,CONSUME_PASSIVELY,CONSUME_POP"`
	Model         string         `json:"messageModel" enum:"BROADCASTING,CLUSTERING,LITE_SELECTIVE"`
	FromWhere     string         `json:"consumeFromWhere" enum:"CONSUME_FROM_LAST_OFFSET,CONSUME_FROM_LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST,CONSUME_FROM_MIN_OFFSET,CONSUME_FROM_MAX_OFFSET,CONSUME_FROM_FIRST_OFFSET,CONSUME_FROM_TIMESTAMP"`
	Subscriptions []Subscription `json:"subscriptionDataSet"`
}

// Subscription is RocketMQ's SubscriptionData. The fields tagsSet and codeSet are ignored: clients
// encode them inconsistently, and they can be derived from the expression.
type Subscription struct {
	ClassFilter bool   `json:"classFilterMode"`
	Topic       string `json:"topic"`
	Expression  string `json:"subString"`
	Version     int64  `json:"subVersion"`
	Type        string `json:"expressionType"`
}

type member struct {
	id                            Identity
	connected                     int64
	beat                          int64
	model, consumeType, fromWhere string
	subs                          map[string]Subscription
	listed                        []inspect.Subscription // subs, sorted by topic
	profile                       profile
}

type consumers struct {
	model, consumeType, fromWhere string
	members                       map[Conn]*member
	subs                          map[string]Subscription
	listed                        []inspect.Subscription // subs, sorted by topic
	lastSeen                      int64
	ignoresRetries                bool              // of the member that sent the last heartbeat
	mixed                         bool              // a member's expression for some topic differs from that in subs
	lastExpr                      map[string]string // last expression seen for each topic; kept after members leave
}

type client struct {
	id        Identity
	connected int64
	beat      int64
	producers map[string]*producer // by group
	consumers map[string]bool
	barred    map[string]*ConsumerData // by group; see Registry.Bars
	boundID   string                   // key of this connection in Registry.byID
	internal  bool                     // see SetInternal
}

// Registry tracks the producer and consumer groups of all connections.
type Registry struct {
	mu     sync.RWMutex
	conns  map[Conn]*client
	groups map[string]*consumers
	byID   map[string]Conn // by client ID
	// readers holds the names of the consumer groups that subscribe to each topic.
	readers map[string]map[string]struct{}
	// producers holds the connections of each producer group.
	producers  map[string]map[Conn]*producer
	turns      uint64 // number of times a producer was picked for a transaction check
	restored   restoredState
	detached   map[string]detached // by client ID
	quiet      atomic.Bool
	split      map[string]bool   // the groups that have several cohorts
	splitCount atomic.Int64      // len(split)
	sameID     map[string][]Conn // by reported client ID
	twinCount  atomic.Int64      // the number of renamed connections
	anyBarred  atomic.Bool
	cohorts    sync.Map // a *Cohorts for each group that has members, from when it is first needed
	// changes counts the changes that make an earlier Snapshot out of date.
	changes atomic.Int64
	changed *changed.Set // see ReportChangesTo
	// OnEvent, if not nil, receives an event for each change. It must be set before use.
	OnEvent func(journal.Event)
	// Bars, if not nil, returns why a consumer must stay out of its group, or "". It must be set before use, and must not call the
	// Registry.
	Bars func(c Conn, id *Identity, d *ConsumerData) (reason string)
}

// New returns an empty Registry.
func New() *Registry {
	return &Registry{conns: map[Conn]*client{}, groups: map[string]*consumers{}, byID: map[string]Conn{},
		producers: map[string]map[Conn]*producer{}, detached: map[string]detached{}, split: map[string]bool{}, sameID: map[string][]Conn{},
		readers: map[string]map[string]struct{}{}, changed: new(changed.Set)}
}

// ReportChangesTo has the name of a group added to the set whenever its consumers or their subscriptions change.
func (r *Registry) ReportChangesTo(groups *changed.Set) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed = groups
}

// noteChangeLocked updates what is derived from a group's consumers and subscriptions, after these have changed.
func (r *Registry) noteChangeLocked(name string, g *consumers) {
	for _, s := range g.listed {
		delete(r.readers[s.Topic], name)
		if len(r.readers[s.Topic]) == 0 {
			delete(r.readers, s.Topic)
		}
	}
	g.listed = list(g.subs)
	for _, s := range g.listed {
		if r.readers[s.Topic] == nil {
			r.readers[s.Topic] = map[string]struct{}{}
		}
		r.readers[s.Topic][name] = struct{}{}
	}
	r.regroupLocked(name)
	r.changed.Add(name)
}

// effects collects the notifications and events to send after the lock is released.
type effects struct {
	notify map[string][]Conn
	events []journal.Event
}

// changed schedules a notification to all members of a group, including one that has just joined. The new member needs
// it because a client that starts slowly skips its first rebalance while another of its threads is sending the first
// heartbeat (org.apache.rocketmq.client.impl.factory.MQClientInstance.sendHeartbeatToAllBrokerWithLock). Without the
// notification, it would not rebalance for 20 seconds.
func (e *effects) changed(name string, g *consumers) {
	conns := make([]Conn, 0, len(g.members))
	for c := range g.members {
		conns = append(conns, c)
	}
	e.addNotify(name, conns...)
}

// record adds an event about a client.
func (e *effects) record(id *Identity, event journal.Event) {
	event.Client, event.Addr = id.ClientID, id.Addr
	e.events = append(e.events, event)
}

func (e *effects) addNotify(name string, conns ...Conn) {
	if e.notify == nil {
		e.notify = map[string][]Conn{}
	}
	e.notify[name] = conns
}

func (r *Registry) runEffects(e *effects) {
	if r.quiet.Load() {
		return
	}
	if len(e.notify) > 0 {
		r.changes.Add(1)
	}
	for group, conns := range e.notify {
		for _, c := range conns {
			c.Notify(group)
		}
	}
	if r.OnEvent != nil {
		for _, h := range e.events {
			r.OnEvent(h)
		}
	}
}

// Connected registers a new connection, before its first heartbeat.
func (r *Registry) Connected(now int64, c Conn, id Identity) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[c] = &client{id: id, connected: now, beat: now, producers: map[string]*producer{},
		consumers: map[string]bool{}}
}

// Heartbeat processes a heartbeat and reports whether a subscription changed. The caller must call
// notify after responding to the heartbeat; it notifies the affected members.
func (r *Registry) Heartbeat(now int64, c Conn, id Identity, hb *Heartbeat) (changed bool, notify func()) {
	var e effects
	r.mu.Lock()
	cl := r.conns[c]
	if cl == nil {
		r.mu.Unlock()
		return false, func() {}
	}
	id.ClientID = r.nameLocked(c, cl, &id, hb)
	r.renameLocked(c, cl.id.ClientID, id.ClientID)
	r.adoptLocked(now, c, id.ClientID, hb, &e)
	if cl.id.ClientID == "" {
		e.record(&id, journal.NewEvent(journal.ClientConnected, DetailVersion, versionOf(&id)))
	}
	cl.id, cl.beat = id, now
	r.bindIDLocked(c, cl, ReportedID(id.ClientID))
	for _, p := range hb.Producers {
		r.addProducerLocked(c, cl, p.Group)
	}
	for i := range hb.Consumers {
		d := &hb.Consumers[i]
		isOverLimit := !cl.consumers[d.Group] && (len(cl.consumers) >= groupsPerConn || len(r.groups) >= GroupsMax)
		if isOverLimit || r.barLocked(now, c, cl, d, &e) {
			continue
		}
		changed = r.consumerLocked(now, c, cl, d, &e) || changed
	}
	r.mu.Unlock()
	return changed, func() { r.runEffects(&e) }
}

func (r *Registry) consumerLocked(now int64, c Conn, cl *client, d *ConsumerData, e *effects) (changed bool) {
	joined, known := false, false
	g := r.groups[d.Group]
	if g == nil {
		g = &consumers{members: map[Conn]*member{}, subs: map[string]Subscription{}}
		r.groups[d.Group] = g
	}
	m := g.members[c]
	if m != nil && g.isRepeatedBy(m, &cl.id, d) {
		g.lastSeen, m.beat = now, now
		return false
	}
	defer r.noteChangeLocked(d.Group, g)
	g.model, g.consumeType, g.fromWhere, g.lastSeen = d.Model, d.ConsumeType, d.FromWhere, now
	if m == nil {
		m = &member{connected: now}
		g.members[c] = m
		cl.consumers[d.Group], joined = true, true
		known = r.heardLocked(d.Group, cl.id.ClientID)
		if !known {
			r.dropStaleRestoredLocked(d.Group)
			e.record(&cl.id, journal.NewEvent(journal.ConsumerJoined, g.joined(c, &cl.id)...).About("", d.Group))
		}
	}
	g.recordSubscriptionChanges(m, cl, d, e)
	m.id, m.beat = cl.id, now
	m.model, m.consumeType, m.fromWhere = inspect.Cut(d.Model, maxEnumBytes), inspect.Cut(d.ConsumeType, maxEnumBytes),
		inspect.Cut(d.FromWhere, maxEnumBytes)
	m.subs = make(map[string]Subscription, len(d.Subscriptions))
	for _, s := range d.Subscriptions[:min(len(d.Subscriptions), MaxSubscriptions)] {
		if s.Type == "" {
			s.Type = "TAG"
		}
		m.subs[s.Topic] = s
		old, ok := g.subs[s.Topic]
		if ok && old.Version >= s.Version {
			continue
		}
		g.subs[s.Topic] = s
		if k := r.restored.groups[d.Group]; !ok && k != nil {
			old, ok = k.subs[s.Topic]
		}
		changed = changed || !ok || old.Expression != s.Expression || old.Type != s.Type
	}
	m.listed = list(m.subs)
	before := m.profile.key
	m.profile = profileOf(m.pulls(), d.Model, m.subs)
	changesCohort := !joined && m.profile.key != before
	g.ignoresRetries = m.ignoresRetries(d.Group)
	changed = g.forgetTopics() || changed
	if changed || g.mixed || g.differs(m) {
		g.mixed = slices.ContainsFunc(values(g.members), g.differs)
	}
	switch {
	case changed, changesCohort, joined && !known:
		e.changed(d.Group, g)
	case joined:
		e.addNotify(d.Group, c)
	}
	return changed
}

// isRepeatedBy reports whether a heartbeat of m only repeats what the group has on record, as nearly all do.
func (g *consumers) isRepeatedBy(m *member, id *Identity, d *ConsumerData) bool {
	sameSettings := d.Model == g.model && d.ConsumeType == g.consumeType && d.FromWhere == g.fromWhere &&
		d.Model == m.model && d.ConsumeType == m.consumeType && d.FromWhere == m.fromWhere
	if !sameSettings || *id != m.id || g.mixed || g.ignoresRetries != m.ignoresRetries(d.Group) || len(d.Subscriptions) != len(m.subs) {
		return false
	}
	seen := make(map[string]bool, len(d.Subscriptions))
	for _, s := range d.Subscriptions {
		s.Type = cmp.Or(s.Type, "TAG")
		ofGroup, known := g.subs[s.Topic]
		if seen[s.Topic] || s != m.subs[s.Topic] || !known || ofGroup.Version < s.Version || ofGroup.Expression != s.Expression {
			return false
		}
		seen[s.Topic] = true
	}
	return true
}

// ignoresRetries reports whether m is a remoting pull consumer, such as a DefaultLitePullConsumer, that does not subscribe
// to the retry topic of its group.
func (m *member) ignoresRetries(group string) bool {
	_, subscribes := m.subs[message.RetryPrefix+group]
	return m.id.Protocol == "remoting" && m.consumeType == "CONSUME_ACTIVELY" && !subscribes
}

// differs reports whether m has an expression for some topic that is not the group's.
func (g *consumers) differs(m *member) bool {
	for topic, s := range m.subs {
		if s.Expression != g.subs[topic].Expression {
			return true
		}
	}
	return false
}

// forgetTopics drops or replaces the subscriptions that no member has anymore.
func (g *consumers) forgetTopics() (changed bool) {
	for topic, kept := range g.subs {
		var newest *member
		used := false
		for _, m := range g.members {
			s, ok := m.subs[topic]
			if used = ok && s.Expression == kept.Expression && s.Type == kept.Type; used {
				break
			}
			if ok && (newest == nil || m.connected > newest.connected) {
				newest = m
			}
		}
		switch {
		case used:
			continue
		case newest != nil:
			next := newest.subs[topic]
			next.Version = max(next.Version, kept.Version) // pulls with a higher version than the group's are not filtered
			g.subs[topic] = next
		default:
			delete(g.subs, topic)
		}
		changed = true
	}
	return changed
}

func values(m map[Conn]*member) []*member {
	out := make([]*member, 0, len(m))
	for _, v := range m {
		out = append(out, v)
	}
	return out
}

func (r *Registry) leaveLocked(now int64, c Conn, cl *client, name string, e *effects, why string) {
	g := r.groups[name]
	if g == nil || g.members[c] == nil {
		return
	}
	delete(g.members, c)
	delete(cl.consumers, name)
	r.heardLocked(name, cl.id.ClientID) // a snapshot from another replica may still list it
	g.lastSeen = now
	g.forgetTopics()
	r.noteChangeLocked(name, g)
	e.changed(name, g)
	e.record(&cl.id, journal.NewEvent(journal.ConsumerLeft, "reason", why).About("", name))
}

// Unregister removes a client from the given producer group and consumer group (code 35). Either name may be empty.
func (r *Registry) Unregister(now int64, c Conn, clientID, producer, consumer string) {
	var e effects
	r.mu.Lock()
	if cl := r.conns[c]; cl != nil && ReportedID(cl.id.ClientID) == clientID {
		clientID = cl.id.ClientID
	}
	if g := r.groups[consumer]; r.heardLocked(consumer, clientID) && g != nil {
		e.changed(consumer, g)
	}
	r.regroupLocked(consumer)
	for _, c := range []Conn{c, r.detached[clientID].conn} {
		if cl := r.conns[c]; cl != nil {
			r.removeProducerLocked(c, cl, producer)
			delete(cl.barred, consumer)
			r.leaveLocked(now, c, cl, consumer, &e, journal.Unregistered)
		}
	}
	r.mu.Unlock()
	r.runEffects(&e)
}

// Close removes a connection.
func (r *Registry) Close(now int64, c Conn) {
	var e effects
	r.mu.Lock()
	r.closeLocked(now, c, &e, journal.ConnectionClosed)
	r.mu.Unlock()
	r.runEffects(&e)
}

func (r *Registry) closeLocked(now int64, c Conn, e *effects, why string) {
	cl := r.conns[c]
	if cl == nil {
		return
	}
	for name := range cl.consumers {
		r.leaveLocked(now, c, cl, name, e, why)
	}
	for name := range cl.producers {
		r.removeProducerLocked(c, cl, name)
	}
	delete(r.conns, c)
	r.unbindIDLocked(c, cl)
	r.renameLocked(c, cl.id.ClientID, "")
	if cl.id.ClientID != "" {
		e.record(&cl.id, journal.NewEvent(journal.ClientDisconnected, "reason", why))
	}
}

// Expire removes connections without a recent heartbeat from their groups, and drops the
// restored snapshot once it has expired.
func (r *Registry) Expire(now int64) {
	var e effects
	r.mu.Lock()
	r.expireDetachedLocked(now, &e)
	for c, cl := range r.conns {
		if now-cl.beat < r.expiryLocked(cl) {
			continue
		}
		cl.barred = nil
		for name := range cl.consumers {
			r.leaveLocked(now, c, cl, name, &e, journal.HeartbeatTimeout)
		}
		for name := range cl.producers {
			r.removeProducerLocked(c, cl, name)
		}
	}
	if len(r.groups) > GroupsMax/2 { // make space for new groups, at the cost of the empty groups' last-seen times
		maps.DeleteFunc(r.groups, func(_ string, g *consumers) bool { return len(g.members) == 0 })
		r.changed.AddAll()
	}
	over := r.restored.groups != nil && now >= r.restored.until
	r.mu.Unlock()
	r.runEffects(&e)
	if over {
		r.replaceRestored(restoredState{})
	}
}

// Silence suppresses all further notifications and events. It is called at shutdown, when it is the
// broker that closes the connections.
func (r *Registry) Silence() { r.quiet.Store(true) }

// Changes returns a counter that increases whenever a group's members or subscriptions change.
func (r *Registry) Changes() int64 { return r.changes.Load() }

// ConsumerIDs returns the sorted names of a group's members, including those known only from the restored snapshot.
func (r *Registry) ConsumerIDs(name string) []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.idsLocked(name)
}

// Subscription returns the subscription to a topic of a group's member, with the highest version in the group. For an unknown
// client it returns the newest. online reports whether the group has members, including those known only from the restored snapshot.
func (r *Registry) Subscription(name, topic, clientID string) (s Subscription, found, online bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var own map[string]Subscription
	old := r.restoredLocked(name)
	if g := r.groups[name]; g != nil && len(g.members) > 0 {
		s, found = g.subs[topic]
		online = true
		if g.mixed {
			own = g.subscriptionsOf(r.byID[clientID], clientID)
		}
	}
	if old != nil && !found {
		s, found = old.subs[topic]
	}
	if old != nil && old.ids[clientID] {
		own = old.profileOf(clientID).subs
	}
	if ofMember, ok := own[topic]; ok {
		s.Expression, s.Type = ofMember.Expression, ofMember.Type
	}
	return s, found, online || old != nil
}

// subscriptionsOf returns the subscriptions of the member with a client ID, which is probably on c, or nil.
func (g *consumers) subscriptionsOf(c Conn, clientID string) map[string]Subscription {
	if m := g.members[c]; m != nil && m.id.ClientID == clientID {
		return m.subs
	}
	for _, m := range g.members {
		if m.id.ClientID == clientID {
			return m.subs
		}
	}
	return nil
}

// Group returns a consumer group's members, subscriptions and related state. It returns false if
// the group is unknown.
func (r *Registry) Group(name string) (inspect.Group, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	g, old := r.groups[name], r.restoredLocked(name)
	switch {
	case g == nil && old == nil:
		return inspect.Group{Consistent: true}, false
	case old != nil && (g == nil || len(g.members) == 0):
		return inspect.Group{Name: name, Online: true, Model: old.Model, ConsumeType: old.ConsumeType, Consistent: true,
			Subscriptions: list(old.subs), Awaited: len(old.ids)}, true
	}
	out := inspect.Group{
		Name: name, Online: len(g.members) > 0, Model: g.model, ConsumeType: g.consumeType, LastSeen: g.lastSeen,
		Consistent:    true,
		Subscriptions: slices.Clone(g.listed), IgnoresRetries: g.ignoresRetries || len(g.members) > 0,
	}
	if old != nil {
		out.Awaited = len(old.ids)
	}
	out.Members = slices.Grow(out.Members, len(g.members))
	for _, m := range g.members {
		subs := slices.Clone(m.listed)
		out.IgnoresRetries = out.IgnoresRetries && m.ignoresRetries(name)
		out.Consistent = out.Consistent && sameSubscriptions(subs, out.Subscriptions)
		out.Members = append(out.Members, inspect.Member{
			ClientID: m.id.ClientID, Addr: m.id.Addr, Protocol: m.id.Protocol, Language: m.id.Language,
			Version: m.id.Version, ConnectedAt: m.connected, LastHeartbeat: m.beat, ConsumeType: m.consumeType,
			Model:         m.model,
			Subscriptions: subs,
		})
	}
	slices.SortFunc(out.Members, func(a, b inspect.Member) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Addr, b.Addr))
	})
	if g.mixed {
		out.Subscriptions = withOthers(out.Subscriptions, out.Members)
	}
	out.SharedIDs = sharedIDs(out.Members)
	return out, true
}

// withOthers returns subs with those of the members that have another filter. They are sorted by topic, and then in the members' order.
func withOthers(subs []inspect.Subscription, members []inspect.Member) []inspect.Subscription {
	for i := range members {
		subs = append(subs, members[i].Subscriptions...)
	}
	seen := map[inspect.Subscription]bool{}
	all := slices.DeleteFunc(subs, func(s inspect.Subscription) bool {
		s.Version = 0
		wasSeen := seen[s]
		seen[s] = true
		return wasSeen
	})
	slices.SortStableFunc(all, func(a, b inspect.Subscription) int { return cmp.Compare(a.Topic, b.Topic) })
	return all
}

// sharedIDs returns the client IDs of the twins among members, which must be sorted by name. Each must have sent a heartbeat after
// the other connected, because the connection of a process that has been replaced can stay open.
func sharedIDs(members []inspect.Member) (shared []string) {
	for i := range members {
		id := ReportedID(members[i].ClientID)
		for j := i - 1; j >= 0 && ReportedID(members[j].ClientID) == id; j-- {
			a, b := &members[i], &members[j]
			areAlive := a.LastHeartbeat > b.ConnectedAt && b.LastHeartbeat > a.ConnectedAt
			if areAlive && a.ClientID != b.ClientID && !slices.Contains(shared, id) {
				shared = append(shared, id)
			}
		}
	}
	return shared
}

// FromWhere returns the group's consumeFromWhere setting, as last reported by a member.
func (r *Registry) FromWhere(name string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if g := r.groups[name]; g != nil {
		return g.fromWhere
	}
	if old := r.restoredLocked(name); old != nil {
		return old.FromWhere
	}
	return ""
}

func list(subs map[string]Subscription) []inspect.Subscription {
	out := make([]inspect.Subscription, 0, len(subs))
	for _, s := range subs {
		out = append(out, inspect.Subscription{Topic: s.Topic, Type: s.Type, Expression: s.Expression,
			Version: s.Version})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Topic < out[j].Topic })
	return out
}

func sameSubscriptions(a, b []inspect.Subscription) bool {
	return slices.EqualFunc(a, b, func(x, y inspect.Subscription) bool {
		return x.Topic == y.Topic && x.Type == y.Type && x.Expression == y.Expression
	})
}

// Groups lists the consumer groups that have members.
func (r *Registry) Groups() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := make([]string, 0, len(r.groups))
	for name, g := range r.groups {
		if len(g.members) > 0 {
			out = append(out, name)
		}
	}
	return out
}

// TopicGroups lists the online groups that subscribe to a topic.
func (r *Registry) TopicGroups(topic string) []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Collect(maps.Keys(r.readers[topic]))
}

// Clients lists all connections.
func (r *Registry) Clients() []inspect.Client {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := make([]inspect.Client, 0, len(r.conns))
	for _, c := range r.conns {
		if !c.internal || c.id.ClientID != "" {
			out = append(out, c.inspect())
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Addr < out[j].Addr })
	return out
}

// SetInternal records whether c comes from another node or from a command. It then counts as a client only if it sends a heartbeat.
func (r *Registry) SetInternal(c Conn, internal bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cl := r.conns[c]; cl != nil {
		cl.internal = internal
	}
}

func (c *client) inspect() inspect.Client {
	return inspect.Client{
		ClientID: c.id.ClientID, Addr: c.id.Addr, Protocol: c.id.Protocol, Language: c.id.Language,
		Version:     c.id.Version,
		ConnectedAt: c.connected, LastHeartbeat: c.beat, ProducerOf: keys(c.producers), ConsumerOf: keys(c.consumers),
	}
}

func keys[V any](m map[string]V) []string {
	out := make([]string, 0, len(m))
	for k := range m {
		out = append(out, k)
	}
	slices.Sort(out)
	return out
}

// Producers lists the connections of a producer group.
func (r *Registry) Producers(name string) (out []inspect.Client) {
	for _, c := range r.Clients() {
		if slices.Contains(c.ProducerOf, name) {
			out = append(out, c)
		}
	}
	return out
}
