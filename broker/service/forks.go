package service

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// This file applies the rule of package fork to pulls and commits after a forced promotion or a restore.

// forks holds the guard, and the consumers that are about to be added to the stored fork.Known. The zero value is ready to use.
type forks struct {
	guard   fork.Guard
	mu      sync.Mutex
	unsaved fork.Known
}

// forked reports whether the log has ever had a fork.
func (s *Offsets) forked() bool { return len(s.store.Shard.Forks()) > 0 }

func (s *Offsets) forkKey(k offset.Key) fork.Key {
	return fork.Key{Broker: s.store.Opts.Broker, Group: k.Group, Topic: k.Topic, QueueID: k.QueueID}
}

// forkFacts returns what the guard needs to know about a group's position in a queue.
func (s *Offsets) forkFacts(k offset.Key) fork.Facts {
	f := s.store.Shard.ForkFacts(k)
	g, _ := s.store.Membership().Group(k.Group)
	f.Broadcasts, f.Seeks = g.Broadcasts(), g.ConsumeType == consumesByPull
	f.Queue, _ = s.store.Queue(k.Topic, k.QueueID)
	return f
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
	if !s.forked() || c == nil || !s.store.Leads() ||
		s.forks.guard.Commit(c.Offsets, s.forkKey(k), o.Offset, func() fork.Facts { return s.forkFacts(k) }) {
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
	k, c := p.key(), p.req.Client
	v := s.forks.guard.Pull(c.Offsets, fork.Pull{Key: s.forkKey(k), Offset: p.req.Offset, ClientID: p.identity.ClientID,
		Commits: p.req.SysFlag&PullCommitOffset != 0, Lite: p.req.SysFlag&pullLite != 0, MayWait: p.mayWait(),
		Connected: time.Since(c.Since)}, func() fork.Facts { return s.forkFacts(k) })
	switch v.Action {
	case fork.Serve:
		if v.Remember != nil {
			s.remember(v.Remember)
		}
	case fork.Wait:
		p.foreign = &foreign{waits: true}
	case fork.Move:
		p.foreign = &foreign{resume: v.Resume}
		s.store.Opts.Log.Info("moving a consumer back, because its offset may be from before a promotion or a restore", "group", k.Group,
			"topic", k.Topic, "queue", k.QueueID, "client", c.Name(), "from", p.req.Offset, "to", v.Resume)
		if v.StoreResume {
			s.storeStart(p, v.Resume)
		}
	}
}

// foreign is the decision about a pull whose offset cannot be accounted for.
type foreign struct {
	resume int64
	waits  bool // see fork.Wait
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
