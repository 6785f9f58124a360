package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	uicall "github.com/contrailmq/contrail/ui/server/call"
)

// consoleBroker presents all broker groups as one broker, for the console and the metrics. Followers lag their leaders
// only slightly, so it reads this node's replicas. group_reads.go reads the other groups.
type consoleBroker struct {
	n        *node
	brokers  func() []*broker
	site     *site.Agent
	grpc     string     // the endpoints that gRPC clients dial
	external *rpc.Stats // nil without an external listener
	// addr returns the address that clients dial for a replica.
	addr func(group string, member uint64) string
	// connected reports whether another node is reachable. It is nil on a single node.
	connected func(node uint64) bool
	// remoteGroup looks up a broker group of which this node holds no replica. It is nil on a single node.
	remoteGroup func(*broker) (inspect.LedGroup, bool)
}

// InspectNode implements server.Broker.
func (c consoleBroker) InspectNode() inspect.Node {
	var n inspect.Node
	for i, b := range c.brokers() {
		one := b.svc.Inspect.Node()
		one.Connections = int(b.portStats().Conns.Load())
		if c.remoteGroup != nil {
			if led, ok := c.remoteGroup(b); ok {
				one.Groups[0] = inspect.BrokerGroup{Name: b.name, Member: one.Groups[0].Member, Term: led.Term,
					Leader: led.Leader, CommitIndex: led.CommitIndex, Members: slices.Clone(led.Members),
					NoLeaderSince: led.NoLeaderSince, Elsewhere: true}
			}
		}
		one.Groups[0].Retired = b.svc.Members.Retired.Load()
		if i == 0 {
			n = one
			continue
		}
		addNode(&n, &one)
	}
	if c.external != nil {
		n.Connections += int(c.external.Conns.Load())
	}
	n.GRPC, n.Site = c.grpc, c.site.Status()
	for i := range n.Groups {
		g := &n.Groups[i]
		for j := range g.Members {
			m := &g.Members[j]
			m.Addr = c.addr(g.Name, m.ID)
			if g.Leader == 0 && c.connected != nil { // without a leader to track the replicas, use connectivity
				m.Active, m.State = m.ID == g.Member || c.connected(m.ID), inspect.MemberUnled
			}
		}
	}
	return n
}

// addNode merges one broker group's statistics into n. It sums the counters, and keeps the worst latency, the earliest
// log time and the first error.
func addNode(n, one *inspect.Node) {
	n.Groups = append(n.Groups, one.Groups...)
	n.LogBytes += one.LogBytes
	n.LogSince = manage.Earlier(n.LogSince, one.LogSince)
	n.MessagesIn += one.MessagesIn
	n.MessagesOut += one.MessagesOut
	n.BytesIn += one.BytesIn
	n.BytesOut += one.BytesOut
	n.Connections += one.Connections
	n.FsyncP50, n.FsyncP99 = max(n.FsyncP50, one.FsyncP50), max(n.FsyncP99, one.FsyncP99)
	n.Stopped, n.StoreFailure = cmp.Or(n.Stopped, one.Stopped), cmp.Or(n.StoreFailure, one.StoreFailure)
	n.ClockJump, n.DeletionWait = max(n.ClockJump, one.ClockJump), max(n.DeletionWait, one.DeletionWait)
	n.MissingMessages, n.DeletedEarly = cmp.Or(n.MissingMessages, one.MissingMessages), cmp.Or(n.DeletedEarly, one.DeletedEarly)
}

// InspectTopics implements server.Broker.
func (c consoleBroker) InspectTopics() []inspect.Topic {
	return mergeTopics(readTopics.fromAll(c.n, readArgs{}))
}

// InspectTopic implements server.Broker.
func (c consoleBroker) InspectTopic(name string) (inspect.Topic, bool) {
	return firstOf(mergeTopics(readTopic.fromAll(c.n, readArgs{Topic: name})))
}

func mergeTopics(lists [][]inspect.Topic) []inspect.Topic {
	return manage.Merged(slices.Concat(lists...), func(t *inspect.Topic) string { return t.Name }, manage.AddTopic)
}

// InspectLite implements server.Broker.
func (c consoleBroker) InspectLite(parent, name string) []inspect.Queue {
	return slices.Concat(readLite.fromAll(c.n, readArgs{Topic: parent, Key: name})...)
}

// InspectLiteQueue implements server.Broker.
func (c consoleBroker) InspectLiteQueue(broker, group, parent string, id int32) (inspect.GroupQueue, bool) {
	b := c.n.brokers.find(broker)
	if b == nil {
		return inspect.GroupQueue{}, false
	}
	found, _ := readLiteQueue.from(context.Background(), c.n, b, readArgs{Group: group, Topic: parent, Queue: id})
	return firstOf(found)
}

// InspectGroups implements server.Broker.
func (c consoleBroker) InspectGroups() []inspect.Group {
	return mergeGroups(readGroups.fromAll(c.n, readArgs{}))
}

// InspectGroup implements server.Broker.
func (c consoleBroker) InspectGroup(name string) (inspect.Group, bool) {
	return firstOf(mergeGroups(readGroup.fromAll(c.n, readArgs{Group: name})))
}

func mergeGroups(lists [][]inspect.Group) []inspect.Group {
	return manage.Merged(slices.Concat(lists...), func(g *inspect.Group) string { return g.Name }, manage.AddGroup)
}

// InspectClients implements metrics.Source. It lists only the connections to this node.
func (c consoleBroker) InspectClients() []inspect.Client {
	var all clientList
	for _, b := range c.brokers() {
		all.add(b.svc.Inspect.Clients())
	}
	return all.clients
}

// clientList merges the client lists of several broker groups. It has one entry for each remoting connection
// and each gRPC client, although those of the external listener and of gRPC are registered in every broker group.
type clientList struct {
	clients []inspect.Client
	index   map[[2]string]int // in clients, by client ID and, for remoting, address
}

func (l *clientList) add(clients []inspect.Client) {
	for _, k := range clients {
		key := [2]string{k.ClientID, k.Addr}
		if k.Protocol == "grpc" {
			key[1] = ""
		}
		if i, known := l.index[key]; known {
			addClient(&l.clients[i], &k)
			continue
		}
		if l.index == nil {
			l.index = map[[2]string]int{}
		}
		l.index[key] = len(l.clients)
		l.clients = append(l.clients, k)
	}
}

func addClient(to, from *inspect.Client) {
	to.ConnectedAt, to.LastHeartbeat = min(to.ConnectedAt, from.ConnectedAt), max(to.LastHeartbeat, from.LastHeartbeat)
	to.ProducerOf, to.ConsumerOf = manage.Union(to.ProducerOf, from.ProducerOf),
		manage.Union(to.ConsumerOf, from.ConsumerOf)
}

// InspectClient implements server.Broker. It returns the most recent data from any broker group.
func (c consoleBroker) InspectClient(id, addr string) (d inspect.ClientDetail, found bool) {
	for _, b := range c.brokers() {
		one, ok := b.svc.Inspect.Client(id, addr)
		switch {
		case ok && found:
			d = newest(d, one)
		case ok:
			d, found = one, true
		}
	}
	return d, found
}

// newest returns the record with the later heartbeat, combined with the more recent settings. For a gRPC client it
// also keeps the earlier connection time and merges the producer and consumer lists.
func newest(a, b inspect.ClientDetail) inspect.ClientDetail {
	if b.Client.LastHeartbeat > a.Client.LastHeartbeat {
		a, b = b, a
	}
	if b.Client.Protocol == "grpc" && a.Client.Protocol == "grpc" {
		addClient(&a.Client, &b.Client)
	}
	if a.Settings == nil || b.Settings != nil && b.Settings.GivenAt > a.Settings.GivenAt {
		a.Settings = b.Settings
	}
	return a
}

// InspectGroupLags implements metrics.Source.
func (c consoleBroker) InspectGroupLags() []inspect.GroupLag {
	var all []inspect.GroupLag
	for _, b := range c.brokers() {
		all = append(all, b.svc.Inspect.GroupLags()...)
		if copied := b.copiedCatalog(); copied != nil { // like a follower, contribute the names
			for _, g := range copied.Groups() {
				all = append(all, inspect.GroupLag{Group: inspect.Group{Name: g.Name, System: service.IsSystemGroup(g.Name), Consistent: true}})
			}
		}
	}
	return manage.Merged(all, func(s *inspect.GroupLag) string { return s.Name }, manage.AddGroupLag)
}

// activeGroupLags is like InspectGroupLags, but leaves out the idle groups.
func (c consoleBroker) activeGroupLags() []inspect.GroupLag {
	var all []inspect.GroupLag
	for _, b := range c.brokers() {
		all = append(all, b.svc.Inspect.ActiveGroupLags()...)
	}
	return manage.Merged(all, func(s *inspect.GroupLag) string { return s.Name }, manage.AddGroupLag)
}

var readBacklog = newRead("backlog", func(_ context.Context, b *broker, _ readArgs) (int64, *service.Error) {
	return b.svc.Inspect.Backlog(), nil
})

// backlog returns the unacknowledged messages of all consumer groups but the system's.
func (c consoleBroker) backlog() (messages int64) {
	ctx := context.Background()
	for _, b := range c.brokers() {
		lag, err := readBacklog.tryFrom(ctx, c.n, b, readArgs{})
		if err != nil { // earlier releases lack that read
			groups, _ := readGroups.from(ctx, c.n, b, readArgs{})
			lag = uicall.LagOf(groups)
		}
		messages += lag
	}
	return messages
}

// InspectOut implements metrics.Source.
func (c consoleBroker) InspectOut() []inspect.Out {
	var all []inspect.Out
	for _, b := range c.brokers() {
		all = append(all, b.svc.Inspect.DeliveryCounts()...)
	}
	return manage.Merged(all, func(o *inspect.Out) string { return o.Topic + "\x00" + o.Group },
		func(to, from *inspect.Out) {
			to.Messages += from.Messages
			to.Bytes += from.Bytes
			to.Leases, to.Acks, to.Revived = to.Leases+from.Leases, to.Acks+from.Acks, to.Revived+from.Revived
		})
}

// MessagesAt implements server.Broker.
func (c consoleBroker) MessagesAt(_ context.Context, position int64) [][]byte {
	return slices.Concat(readPosition.fromAll(c.n, readArgs{From: position})...)
}

// Find implements server.Broker.
func (c consoleBroker) Find(ctx context.Context, topic, key string, unique bool) (all [][]byte, err error) {
	for _, b := range c.brokers() {
		body, err := readByKey.from(ctx, c.n, b, readArgs{Topic: topic, Key: key, Unique: unique})
		if err != nil && !errors.Is(err, errOmitted) {
			return nil, err
		}
		for len(body) > 0 {
			v, err := message.Parse(body)
			if err != nil {
				return nil, err
			}
			all = append(all, v)
			body = body[len(v):]
		}
	}
	return all, nil
}

// Read implements server.Broker.
func (c consoleBroker) Read(group, topic string, queue int32, from int64, limit int) ([]message.View, error) {
	b := c.n.brokers.find(group)
	if b == nil {
		return nil, nil
	}
	all, err := readQueue.from(context.Background(), c.n, b, readArgs{Topic: topic, Queue: queue, From: from, Limit: limit})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// InspectScheduled returns the scheduled messages that are due next, across all broker groups.
func (c consoleBroker) InspectScheduled(limit int) (inspect.ScheduledList, error) {
	all := inspect.ScheduledList{Messages: []inspect.Scheduled{}}
	for _, b := range c.brokers() {
		list, err := readScheduled.from(context.Background(), c.n, b, readArgs{Limit: limit})
		if err != nil && !errors.Is(err, errOmitted) {
			return all, err
		}
		all.Add(list)
	}
	slices.SortStableFunc(all.Messages, func(a, b inspect.Scheduled) int { return cmp.Compare(a.Due, b.Due) })
	all.Messages = all.Messages[:min(limit, len(all.Messages))]
	return all, nil
}

// InspectTransactions returns the oldest open transactions of a producer group, or of all if group is "".
func (c consoleBroker) InspectTransactions(group string, limit int) inspect.TransactionList {
	all := inspect.TransactionList{Halves: []inspect.Transaction{}}
	for _, list := range readTransactions.fromAll(c.n, readArgs{Group: group, Limit: limit}) {
		all.Add(list)
	}
	slices.SortStableFunc(all.Halves, func(a, b inspect.Transaction) int { return cmp.Compare(a.Stored, b.Stored) })
	all.Halves = all.Halves[:min(limit, len(all.Halves))]
	return all
}

// waiting returns the metrics of scheduled messages, transactions and leases. Only leaders report
// overdue work, because followers do not process it.
func (c consoleBroker) waiting() metrics.Waiting {
	w, now := metrics.Waiting{Soon: &inspect.Soon{}}, time.Now().UnixMilli()
	for _, b := range c.brokers() {
		w.Histograms.Add(b.svc.Inspect.Histograms())
		one := c.n.waitingIn(b)
		w.Scheduled.Add(one.Scheduled)
		w.Transactions.Add(one.Transactions)
		if one.Soon == nil { // omit the metric rather than report a partial sum
			w.Soon = nil
		}
		for i := 0; w.Soon != nil && i < len(w.Soon); i++ {
			w.Soon[i] += one.Soon[i]
		}
		if !b.svc.Leads() {
			continue
		}
		due, half := b.svc.Inspect.Oldest()
		w.NextDue, w.OldestHalf = manage.Earlier(w.NextDue, due), manage.Earlier(w.OldestHalf, half)
		over := b.svc.Inspect.ExpiredLeases(now)
		w.Over.Leases, w.Over.Since = w.Over.Leases+over.Leases, manage.Earlier(w.Over.Since, over.Since)
	}
	return w
}
