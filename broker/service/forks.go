package service

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// This file applies the rule of package fork to pulls and commits after a forced promotion or a restore.

// heartbeatWait is how long a consumer may take to identify itself on a new connection: a heartbeat interval, with a margin.
const heartbeatWait = 40 * time.Second

// forks holds the consumers that are about to be added to the stored fork.Known. The zero value is ready to use.
type forks struct {
	mu      sync.Mutex
	unsaved fork.Known
}

// forked reports whether the log has ever had a fork.
func (s *Offsets) forked() bool { return len(s.store.Shard.Forks()) > 0 }

func (s *Offsets) forkKey(k offset.Key) fork.Key {
	return fork.Key{Broker: s.store.Opts.Broker, Group: k.Group, Topic: k.Topic, QueueID: k.QueueID}
}

// doubt describes a group's position in a queue, or returns false if the queue's offsets are not in doubt.
func (s *Offsets) doubt(k offset.Key) (d fork.Doubt, ok bool) {
	topic, _ := s.store.Catalog.Topic(k.Topic)
	point, ok := fork.Earliest(s.store.Shard.Forks(), time.Now(), s.store.Shard.Log().FirstPos(), topic.KeepFor())
	q, err := s.store.Queue(k.Topic, k.QueueID)
	if !ok || err != nil {
		return d, false
	}
	g, _ := s.store.Membership().Group(k.Group)
	d = fork.Doubt{Start: point.Offset(q), Committed: -1, Seeks: g.ConsumeType == consumesByPull}
	if c, stored := s.store.Offsets.Get(k); stored && !g.Broadcasts() {
		d.Committed = c.Offset
	}
	return d, true
}

// Tell records that a query has returned an offset to c, which may then pull or commit it after a fork.
func (s *Offsets) Tell(c *core.Client, topic string, queueID int32, at int64) {
	if s.forked() {
		c.Offsets.Tell(s.forkKey(offset.Key{Topic: topic, QueueID: queueID}), at)
	}
}

// CommitFrom is like Commit for an offset that a client has sent. It rejects one that may come from before a fork.
func (s *Offsets) CommitFrom(c *core.Client, o entry.Offset, done func(*core.Error)) {
	k := keyOf(&o)
	if !s.forked() || c == nil || !s.store.Leads() || c.Offsets.Commit(s.forkKey(k), o.Offset, func() (fork.Doubt, bool) { return s.doubt(k) }) {
		s.Commit(o, done)
	} else if done != nil {
		done(core.Reject(core.CodeInvalidParameter, "offset %d of group [%s] in %s queue %d may be from before a promotion or a restore, "+
			"because this connection has not read up to it; use contrail group reset-offset to skip messages", o.Offset, o.Group, o.Topic, o.QueueID))
	}
}

// guards reports whether p is subject to the rule. A follower commits nothing, and its leader checks the consumer's next pull.
func (s *Offsets) guards(p *pull) bool {
	return s.forked() && p.req.Client != nil && !p.req.Follower && !p.req.Peek && p.req.Group != ToolsGroup
}

// checkFork sets p.foreign if its offset may come from before a fork.
func (s *Offsets) checkFork(p *pull) {
	if !s.guards(p) {
		return
	}
	k, known := p.key(), fork.Known(s.store.Catalog.Setting(fork.KnownSetting))
	var d fork.Doubt
	var doubted bool
	var hash fork.Known // set if the consumer keeps its own offsets
	accepted := p.req.Client.Offsets.Pull(s.forkKey(k), p.req.Offset, func() (fork.Doubt, bool) {
		d, doubted = s.doubt(k)
		d.Seeks = d.Seeks || p.req.SysFlag&pullLite != 0
		if doubted && d.Committed < 0 && p.req.SysFlag&PullCommitOffset == 0 && p.identity.ClientID != "" {
			latest := slices.MaxFunc(s.store.Shard.Forks(), func(a, b fork.Point) int { return cmp.Compare(a.Micros, b.Micros) })
			hash = fork.Hash(latest, s.forkKey(k), p.identity.ClientID)
			d.Known = known.Has(hash)
		}
		return d, doubted
	})
	switch {
	case accepted && hash != nil && !d.Known:
		s.remember(hash)
	case accepted:
	case d.Committed < 0 && len(known) > 0 && p.identity.ClientID == "" && p.mayWait() && time.Since(p.req.Client.Since) < heartbeatWait:
		p.foreign = &foreign{waits: true}
	default:
		p.foreign = &foreign{resume: d.Resume()}
		s.store.Opts.Log.Info("moving a consumer back, because its offset may be from before a promotion or a restore", "group", k.Group,
			"topic", k.Topic, "queue", k.QueueID, "client", p.req.Client.Name(), "from", p.req.Offset, "to", d.Resume())
		if d.Committed < 0 && p.req.SysFlag&PullCommitOffset != 0 { // it will query the group's offset next
			s.storeStart(p, d.Resume())
		}
	}
}

// foreign is the decision about a pull whose offset cannot be accounted for.
type foreign struct {
	resume int64
	waits  bool // the consumer may be known, so the pull gets nothing until its heartbeat has identified it
}

// remember adds a consumer to the stored fork.Known, in the background. If that fails, the consumer goes back to the fork when it
// reconnects.
func (s *Offsets) remember(hash fork.Known) {
	f := &s.forks
	f.mu.Lock()
	defer f.mu.Unlock()
	saving := len(f.unsaved) > 0
	if f.unsaved, _ = f.unsaved.With(hash); !saving {
		go s.saveKnown()
	}
}

func (s *Offsets) saveKnown() {
	f := &s.forks
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.unsaved) > 0 {
		batch := f.unsaved
		f.mu.Unlock()
		all, dropped := fork.Known(s.store.Catalog.Setting(fork.KnownSetting)).With(batch)
		body, _ := json.Marshal(catalog.Setting{Name: fork.KnownSetting, Value: all})
		ctx, cancel := context.WithTimeout(context.Background(), resetTimeout)
		if err := s.store.Shard.Do(ctx, entry.KindSetting, body); err != nil || dropped > 0 {
			s.store.Opts.Log.Warn("some consumers that keep their own offsets will go back to the promotion or restore if they reconnect",
				"beyondLimit", dropped, "err", err)
		}
		cancel()
		f.mu.Lock()
		f.unsaved = f.unsaved[len(batch):]
	}
}
