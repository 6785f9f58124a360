package simulation

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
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
	since        int64
	identifiedAt int64 // the time of its first heartbeat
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

func (k *connection) forked() bool { return len(k.shard.Forks()) > 0 }

func (k *connection) identified() bool { return k.w.now >= k.identifiedAt }

func (k *connection) facts(q backQueue) func() fork.Facts {
	return func() fork.Facts {
		f, g := k.shard.ForkFacts(k.key(q)), k.c.group
		f.Queue, f.Seeks, f.Broadcasts = k.queue(q), k.identified() && g.kind == seeks, k.identified() && g.kind == broadcasts
		if f.Committed < 0 && g.kind != broadcasts {
			k.w.covered(UnknownGroups)
			g.excuseRetries(q)
		}
		return f
	}
}

// query returns the group's offset. A group without one starts at the first message.
func (k *connection) query(q backQueue) int64 {
	if c, ok := k.shard.Offsets().Get(k.key(q)); ok {
		return c.Offset
	}
	first, _, _ := k.queue(q).Bounds()
	k.storeOffset(q, first)
	return first
}

func (k *connection) storeOffset(q backQueue, at int64) {
	if _, end, _ := k.queue(q).Bounds(); at <= end {
		k.shard.NoteOffset(&entry.Offset{Group: k.c.group.name, Topic: q.topic, QueueID: q.id, Offset: at, Client: k.c.id,
			AtMicros: k.now().UnixMicro()})
	}
}

func (k *connection) commit(q backQueue, at int64) {
	if !k.forked() || k.guard.Commit(&k.session, k.forkKey(q), at, k.facts(q)) {
		k.storeOffset(q, at)
	} else {
		k.w.covered(CommitsIgnored)
	}
}

// pull returns the next messages and the offset after them. If moved is set, next is where the consumer must continue instead.
func (k *connection) pull(q backQueue, at, commit int64) (got []message.View, next int64, moved bool) {
	kind := k.c.group.kind
	p := fork.Pull{Key: k.forkKey(q), Offset: at, Commits: kind == pushes && commit > 0, Lite: kind == seeks, MayWait: true,
		Connected: time.Duration(k.w.now-k.since) * time.Microsecond}
	if k.identified() {
		p.ClientID = k.c.id
	}
	if p.Commits {
		k.commit(q, commit)
	}
	if k.forked() {
		switch v := k.guard.Pull(&k.session, p, k.facts(q)); {
		case v.Action == fork.Wait:
			return nil, at, false
		case v.Action == fork.Move:
			if k.w.covered(MovedBack); v.StoreResume {
				k.storeOffset(q, v.Resume)
			}
			return nil, v.Resume, true
		case v.Remember != nil:
			k.remember(v.Remember)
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
	if k.forked() {
		k.session.Delivered(p.Key, next)
	}
	return got, next, false
}

// messageAt returns the message at an offset, or nil if it cannot be read now.
func (n *node) messageAt(q *queue.Queue, at int64) message.View {
	rows, err := q.Rows(nil, at, 1)
	if err != nil || len(rows) == 0 {
		return nil
	}
	b, err := n.shard.Message(nil, rows[0].Pos, int(rows[0].Size))
	if err != nil {
		return nil
	}
	v, _ := message.Parse(b)
	return v
}

func (k *connection) remember(hash fork.Known) {
	k.w.covered(Remembered)
	k.c.remembered = true
	all, _ := fork.Known(k.shard.Catalog().Setting(fork.KnownSetting)).With(hash)
	body, _ := json.Marshal(catalog.Setting{Name: fork.KnownSetting, Value: all})
	k.shard.Command(entry.KindSetting, body)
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
