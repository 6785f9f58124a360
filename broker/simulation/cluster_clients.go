package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
)

const (
	clusterReader = "billing"
	clusterWindow = 4 * time.Second // of deduplication; longer than the quiet time before a removal
)

// clusterClients are a producer with a cached route, and one consumer group. Each seed draws the kinds of its messages.
type clusterClients struct {
	c          *cluster
	w          *world
	kinds      []sendKind
	topics     []catalog.Topic // all that a broker group needs
	route      []string        // the broker groups to which the producer sends
	stallUntil int64           // the consumers and the transactions' producer pause until this time
}

func newClusterClients(c *cluster) *clusterClients {
	w := c.w
	charges := catalog.NewTopic(dedupTopic, 1)
	charges.Attributes = map[string]string{catalog.DedupWindow: strconv.FormatInt(clusterWindow.Milliseconds(), 10)}
	k := &clusterClients{c: c, w: w, kinds: []sendKind{sendPlain, sendPlain},
		topics: []catalog.Topic{catalog.NewTopic(topic, 1), charges, catalog.NewTopic(timer.WheelTopic, 1), catalog.NewTopic(txn.HalfTopic, 1)}}
	for _, kind := range []sendKind{sendScheduled, sendHalf, sendDeduplicated} {
		if w.chance(40) {
			k.kinds = append(k.kinds, kind)
		}
	}
	k.repeat(500*milli, 1500*milli, k.refreshRoute)
	k.repeat(20*milli, 200*milli, func() {
		if len(k.route) > 0 {
			k.send(k.route[w.rng.IntN(len(k.route))])
		}
	})
	k.repeat(100*milli, 400*milli, k.serveGroups)
	return k
}

func (k *clusterClients) repeat(least, most int64, do func()) {
	k.w.after(k.w.between(least, most), func() {
		do()
		k.repeat(least, most, do)
	})
}

func (k *clusterClients) refreshRoute() {
	if s := k.c.someServer(); s != nil {
		k.route = nil
		for _, r := range s.replicas {
			if !r.svc.Members.Retired.Load() {
				k.route = append(k.route, r.name)
			}
		}
	}
}

// sendLate sends to a retired group for some seconds, like a producer that has missed several refreshes of its route.
func (k *clusterClients) sendLate(group string) {
	at := k.w.between(0, 30*milli)
	for range k.w.between(1, 20) {
		k.w.after(at, func() { k.send(group) })
		at += k.w.between(milli, 500*milli)
	}
}

// leaveBacklog is like sendLate while the consumers pause.
func (k *clusterClients) leaveBacklog(group string) {
	k.stallUntil = k.w.now + maxRequestDelay
	k.sendLate(group)
}

// leaders returns the replicas that claim to lead a broker group, including stale ones.
func (k *clusterClients) leaders(group string) (all []*groupReplica) {
	for _, s := range k.c.servers {
		if r := s.opened(group); r != nil && r.leads() {
			all = append(all, r)
		}
	}
	return all
}

func (k *clusterClients) lacksTopic(r *groupReplica) func(catalog.Topic) bool {
	return func(t catalog.Topic) bool { return r.shard.Index().Lookup(t.Name) == nil }
}

func (k *clusterClients) send(group string) {
	w, leaders := k.w, k.leaders(group)
	if len(leaders) == 0 || w.stopped {
		return
	}
	r := leaders[w.rng.IntN(len(leaders))]
	if slices.ContainsFunc(k.topics, k.lacksTopic(r)) {
		return
	}
	m := k.c.ledger.newMessage(group, k.kinds[w.rng.IntN(len(k.kinds))])
	d := message.Draft{Topic: []byte(topic), Body: []byte(m.id), BornHost: host, StoreHost: host,
		Properties: message.AppendProperty(nil, message.PropUniqKey, m.id)}
	it := shard.Item{Producer: &shard.Producer{Producer: entry.Producer{Ref: producerRef, Group: "p"}}}
	switch m.kind {
	case sendDeduplicated:
		d.Topic = []byte(dedupTopic)
	case sendScheduled:
		it.Due = r.millis() + w.between(0, 5000)
		hold(&d, timer.WheelTopic, it.Due)
	case sendHalf:
		d.Properties = message.AppendProperty(message.AppendProperty(d.Properties, message.PropTranMsg, "true"), message.PropProducerGroup, "p")
		hold(&d, txn.HalfTopic, 0)
	}
	it.Queue = r.shard.Index().Lookup(string(d.Topic)).Queue(0)
	b := &shard.Batch{Done: func(b *shard.Batch) {
		if b.Err == nil {
			w.covered(Acked)
			m.ackedAt = w.now
		}
	}}
	b.Put(it, &d)
	r.shard.Submit(b)
	r.turn()
}

// serveGroups creates the missing topics, commits transactions and consumes, at every replica that claims to lead.
func (k *clusterClients) serveGroups() {
	w := k.w
	if !w.calm && w.chance(2) {
		k.stallUntil = w.now + w.between(second, 6*second)
	}
	for _, s := range k.c.servers {
		for _, r := range s.replicas {
			if !r.leads() {
				continue
			}
			if i := slices.IndexFunc(k.topics, k.lacksTopic(r)); i >= 0 {
				for j := range k.topics[i:] {
					r.configure(&k.topics[i+j])
				}
			} else if w.now >= k.stallUntil {
				k.commitTransactions(r)
				k.consume(r, topic)
				k.consume(r, dedupTopic)
			}
			r.turn()
		}
	}
}

func (k *clusterClients) commitTransactions(r *groupReplica) {
	for _, open := range r.shard.Txn().Open("", 64) {
		wish := txn.EndRequest{Offset: open.Offset, Position: open.Position, Group: "p", Decision: entry.TxnCommit, How: entry.TxnByProducer}
		b := &shard.Batch{Proposal: r.shard.EndProposal(&wish, "", siteTxnSettings.TimeoutMillis), Done: func(*shard.Batch) {}}
		if k.w.chance(30) && r.putEnded(b, &open, wish.Decision) {
			r.shard.Submit(b)
		}
	}
}

func (k *clusterClients) consume(r *groupReplica, topic string) {
	q := r.shard.Index().Lookup(topic).Queue(0)
	committed, known := r.shard.Offsets().Get(offset.Key{Group: clusterReader, Topic: topic})
	at := committed.Offset
	for _, end, _ := q.Bounds(); at < end; at++ {
		v := r.messageAt(q, at)
		if v == nil {
			break
		}
		if m := k.c.ledger.byID[idOf(v)]; m == nil || m.group != r.name || string(v.Body()) != m.id {
			k.w.violate("%s delivers %s, which was not sent to it", r, idOf(v))
		} else {
			m.consumed = true
		}
	}
	if at > committed.Offset || !known {
		r.shard.NoteOffset(&entry.Offset{Group: clusterReader, Topic: topic, Offset: at, Client: fmt.Sprint(clusterReader, 1), AtMicros: r.now().UnixMicro()})
	}
}
