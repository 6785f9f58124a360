package simulation

import (
	"encoding/json"
	"errors"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// A connection is the broker's end of a consumer's connection. Its methods mimic the service around the real fork.Guard.
type connection struct {
	*node
	c            *siteConsumer
	life         int
	session      fork.Session
	served       map[backQueue]bool // the guard has accepted a pull
	identifiedAt int64              // the time of its first heartbeat
}

const pullBatch = 8

func (k *connection) open() bool { return k.generation == k.life && k.leads() && !k.closed }

func (k *connection) key(q backQueue) offset.Key {
	return offset.Key{Group: k.c.group.name, Topic: q.topic, QueueID: q.id}
}

func (k *connection) forkKey(q backQueue) fork.Key {
	return fork.Key{Broker: brokerGroup, Group: k.c.group.name, Topic: q.topic, QueueID: q.id}
}

func (k *connection) queue(q backQueue) *queue.Queue {
	return k.shard.Index().Lookup(q.topic).Queue(q.id)
}

func (k *connection) request(q backQueue, at int64) fork.Request {
	r := fork.Request{Key: k.forkKey(q), Offset: at}
	if k.identified() {
		r.ClientID = k.c.id
	}
	return r
}

func (k *connection) identified() bool { return k.w.now >= k.identifiedAt }

func (k *connection) facts(q backQueue) func() fork.Facts {
	return func() fork.Facts {
		f, g := k.shard.ForkFacts(k.key(q)), k.c.group
		f.Queue = k.queue(q)
		if k.identified() {
			f.Member, f.Pulls, f.Pushes, f.Broadcasts = true, g.kind == seeks, g.kind != seeks, g.kind == broadcasts
		}
		if f.Committed < 0 && g.kind != broadcasts {
			k.w.covered(UnknownGroups)
			g.excuseRetries(q)
		}
		return f
	}
}

// query returns the group's offset. A group without one starts at the first message.
func (k *connection) query(q backQueue) int64 {
	at, _, _ := k.queue(q).Bounds()
	if c, ok := k.shard.Offsets().Get(k.key(q)); ok {
		at = c.Offset
	} else {
		k.storeOffset(q, at)
	}
	if g := k.shard.ForkGuard(); g != nil {
		g.Queried(&k.session, k.forkKey(q), at)
	}
	return at
}

func (k *connection) storeOffset(q backQueue, at int64) {
	if _, end, _ := k.queue(q).Bounds(); at <= end {
		k.shard.NoteOffset(&entry.Offset{Group: k.c.group.name, Topic: q.topic, QueueID: q.id, Offset: at, Client: k.c.id,
			AtMicros: k.now().UnixMicro()})
	}
}

func (k *connection) commit(q backQueue, at int64) {
	if g := k.shard.ForkGuard(); g == nil || g.Commit(&k.session, fork.Commit{Request: k.request(q, at)}, k.facts(q)) {
		k.storeOffset(q, at)
	} else {
		k.w.covered(CommitsIgnored)
	}
}

// pull returns the next messages and the offset after them. If moved is set, next is where the consumer must continue instead.
func (k *connection) pull(q backQueue, at, commit int64) (got []message.View, next int64, moved bool) {
	kind := k.c.group.kind
	p := fork.Pull{Request: k.request(q, at), Commits: kind == pushes && commit > 0, Lite: kind == seeks, Subscribes: kind == seeks,
		MayWait: true}
	if p.Commits {
		k.commit(q, commit)
	}
	guard := k.shard.ForkGuard()
	if guard != nil {
		v := guard.Pull(&k.session, p, k.facts(q))
		if v.StoreResume {
			k.storeOffset(q, v.Resume)
		}
		k.save(guard)
		if v.Action == fork.Move && !guard.Changed() {
			k.w.covered(MovedBack)
			return nil, v.Resume, true
		}
		if v.Action != fork.Serve {
			return nil, at, false
		}
	}
	first, end, _ := k.queue(q).Bounds()
	if c, ok := k.shard.Offsets().Get(k.key(q)); at > end && ok && c.Offset <= end && (p.Commits || p.Lite) {
		return nil, max(c.Offset, first), true
	} else if at > end {
		return nil, end, true
	}
	if at <= first {
		k.c.account.expired[epochOffset{epoch: k.siteEpoch, queue: q}] = first
	}
	for next = max(at, first); next < end && len(got) < pullBatch; next++ {
		v := k.messageAt(k.queue(q), next)
		if v == nil {
			break
		}
		got = append(got, v)
	}
	if guard != nil {
		guard.Delivered(&k.session, p.Key, at, next, next == end)
		k.noteServed(q, at, next)
	}
	return got, next, false
}

// messageAt returns the message at an offset, or nil if it cannot be read now.
func (m *member) messageAt(q *queue.Queue, at int64) message.View {
	rows, err := q.Rows(nil, at, 1)
	if err != nil || len(rows) == 0 {
		return nil
	}
	b, err := m.shard.Message(nil, rows[0].Pos, int(rows[0].Size))
	if err != nil {
		return nil
	}
	v, _ := message.Parse(b)
	return v
}

// noteServed is called when the guard has accepted a pull.
func (k *connection) noteServed(q backQueue, at, next int64) {
	if c, ok := k.shard.Offsets().Get(k.key(q)); !k.served[q] && ok && at > c.Offset {
		k.w.covered(Resumed)
	}
	k.served[q] = true
	if term := k.shard.Term(); term >= k.c.lastServed[q].term {
		k.c.lastServed[q] = servedPull{term, at, next}
	}
}

// save starts writing the guard's records to the log.
func (n *node) save(g *fork.Guard) {
	if n.saving == g || !g.Changed() {
		return
	}
	n.saving = g
	settings, committed, _ := g.Unsaved()
	var writes []<-chan error
	for _, setting := range settings {
		if setting.Name == fork.KnownSetting {
			n.w.covered(Remembered)
		}
		body, _ := json.Marshal(setting)
		writes = append(writes, n.shard.Command(entry.KindSetting, body))
	}
	n.w.spawn(func() bool { return n.saving == g }, never, func(p *process) {
		stored := true
		for _, done := range writes {
			ended, err := p.await(done, 5*second)
			stored = stored && ended && err == nil
		}
		if stored {
			committed()
		}
		n.saving = nil
	})
}

// sendBack stores a retry or a dead letter, and calls confirmed if that succeeds.
func (k *connection) sendBack(v message.View, confirmed func()) {
	g := k.c.group
	r := delivery.NewSentBack(v, g.name, 1, 0)
	dead := r.To == entry.ToDeadLetter
	d := message.DraftOf(v)
	d.Topic, d.QueueID, d.ReconsumeTimes, d.PreparedOffset = []byte(message.DeadPrefix+g.name), 0, v.ReconsumeTimes()+1, 0
	d.Properties = message.Without(new(core.Store).BackProperties(v, 0, dead), message.PropRealTopic, message.PropRealQueueID,
		message.PropTimerOutMillis)
	it, counter := shard.Item{Producer: &shard.Producer{Producer: entry.Producer{Ref: consumerRef, Group: g.name}}}, DeadLetters
	if !dead {
		d.Topic, it.Due, counter = []byte(message.RetryPrefix+g.name), k.millis()+k.w.between(20, 12_000), SentBack
		hold(&d, timer.WheelTopic, it.Due)
	}
	it.Queue = k.shard.Index().Lookup(string(d.Topic)).Queue(0)
	b := &shard.Batch{Proposal: k.shard.SendBackProposal(&r), Done: func(b *shard.Batch) {
		if b.Err == nil || errors.Is(b.Err, delivery.ErrSentBack) {
			k.w.covered(counter)
			confirmed()
		}
	}}
	b.Put(it, &d)
	k.shard.Submit(b)
}
