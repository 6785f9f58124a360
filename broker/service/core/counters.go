package core

import (
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// maxOutPairs limits the number of (topic, group) pairs with their own counters. Further pairs
// share one counter, as in RocketMQ.
const maxOutPairs = 50_000

// OverflowLabel is the topic and group name of the shared overflow counter.
const OverflowLabel = "_other"

// OutCounters counts delivered messages per (topic, group) pair and per group. Updating an existing
// counter takes only the read lock and does not allocate. The zero value is ready to use.
type OutCounters struct {
	mu     sync.RWMutex
	pairs  map[OutPair]*OutCount
	groups map[string]*groupCount
	rest   OutCount
}

// groupCount holds a group's counters across all topics.
type groupCount struct {
	messages atomic.Int64 // messages delivered
	answered atomic.Int64 // time of the last ack or invisible-time change, in Unix ms
}

// OutPair identifies an OutCount.
type OutPair struct{ Topic, Group string }

// OutCount holds the delivery counters of one topic and group.
type OutCount struct {
	Messages, Bytes atomic.Int64
	SentBack        atomic.Int64 // messages that consumers sent back for a retry
	// Counters for unordered pops: leases granted, acks, and messages moved to the retry topic
	// because their lease expired.
	Leases, Acks, Revived atomic.Int64
	group                 *groupCount
}

// Of returns the counters of a topic and group, creating them if necessary.
func (o *OutCounters) Of(topic, group string) *OutCount {
	o.mu.RLock()
	c := o.pairs[OutPair{topic, group}]
	o.mu.RUnlock()
	if c == nil {
		c = o.create(OutPair{topic, group})
	}
	return c
}

// Each calls visit for every pair while holding the read lock.
func (o *OutCounters) Each(visit func(OutPair, *OutCount)) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for k, c := range o.pairs {
		visit(k, c)
	}
}

// add counts the messages of one response.
func (o *OutCounters) add(topic, group string, messages, bytes int) {
	c := o.Of(topic, group)
	c.Messages.Add(int64(messages))
	c.Bytes.Add(int64(bytes))
	if c.group != nil {
		c.group.messages.Add(int64(messages))
	}
}

// create adds counters for a new pair, or returns the overflow counter if the limit is reached.
func (o *OutCounters) create(k OutPair) *OutCount {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.pairs[k]; c != nil {
		return c // another goroutine created it
	}
	if len(o.pairs) >= maxOutPairs {
		return &o.rest
	}
	if o.pairs == nil {
		o.pairs = map[OutPair]*OutCount{}
	}
	c := &OutCount{group: o.groupLocked(k.Group)}
	o.pairs[k] = c
	return c
}

func (o *OutCounters) groupLocked(name string) *groupCount {
	g := o.groups[name]
	if g == nil {
		if o.groups == nil {
			o.groups = map[string]*groupCount{}
		}
		g = &groupCount{}
		o.groups[name] = g
	}
	return g
}

// RecordAck records the time at which a group acknowledged messages or changed their invisible time.
func (o *OutCounters) RecordAck(group string, millis int64) {
	o.mu.RLock()
	g := o.groups[group]
	o.mu.RUnlock()
	if g == nil {
		o.mu.Lock()
		if len(o.groups) >= maxOutPairs {
			o.mu.Unlock()
			return
		}
		g = o.groupLocked(group)
		o.mu.Unlock()
	}
	g.answered.Store(millis)
}

// LastAckTime returns the time last recorded by RecordAck, in Unix ms, or 0 if there is none since
// the process started.
func (o *OutCounters) LastAckTime(group string) int64 {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if g := o.groups[group]; g != nil {
		return g.answered.Load()
	}
	return 0
}

// OfGroup returns the number of messages delivered to a group.
func (o *OutCounters) OfGroup(name string) int64 {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if g := o.groups[name]; g != nil {
		return g.messages.Load()
	}
	return 0
}

// List returns a snapshot of the counters. It omits and deletes the pairs for which gone returns
// true, along with any groups that have no pairs left.
func (o *OutCounters) List(gone func(OutPair) bool) []inspect.Out {
	var dead []OutPair
	o.mu.RLock()
	out := make([]inspect.Out, 0, len(o.pairs)+1)
	for k, c := range o.pairs {
		if gone(k) {
			dead = append(dead, k)
			continue
		}
		out = append(out, c.snapshot(k))
	}
	o.mu.RUnlock()
	if o.rest.Messages.Load() > 0 {
		out = append(out, o.rest.snapshot(OutPair{OverflowLabel, OverflowLabel}))
	}
	if len(dead) > 0 {
		o.forget(dead)
	}
	return out
}

func (c *OutCount) snapshot(k OutPair) inspect.Out {
	return inspect.Out{Topic: k.Topic, Group: k.Group, Messages: c.Messages.Load(), Bytes: c.Bytes.Load(),
		Leases: c.Leases.Load(), Acks: c.Acks.Load(), Revived: c.Revived.Load()}
}

func (o *OutCounters) forget(dead []OutPair) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, k := range dead {
		delete(o.pairs, k)
	}
	left := make(map[string]bool, len(o.groups))
	for k := range o.pairs {
		left[k.Group] = true
	}
	for g := range o.groups {
		if !left[g] {
			delete(o.groups, g)
		}
	}
}
