package service

import (
	"regexp"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

var propertyName = regexp.MustCompile(`^[\pL\d_.:-]{1,128}$`)

// CanIdentify reports whether a property can identify sends. Apart from the ID and the keys, system properties cannot.
func CanIdentify(name string) bool {
	return propertyName.MatchString(name) && (!message.Reserved[name] || name == message.PropUniqKey || name == message.PropKeys)
}

// checkDedup validates a topic's deduplication.
func (s *Admin) checkDedup(t *catalog.Topic) *core.Error {
	text, set := t.Attributes[catalog.DedupWindow]
	_, owned := message.OwnerOf(t.Name)
	switch by := t.Attributes[catalog.DedupBy]; {
	case by != "" && !CanIdentify(by):
		return core.Reject(core.CodeInvalidParameter, "invalid %s %.40q: must be KEYS or the name of a user property", catalog.DedupBy, by)
	case !set:
		return nil
	case t.DedupWindow() == 0:
		return core.Reject(core.CodeInvalidParameter, "invalid %s %.40q: must be from %d to %d", catalog.DedupWindow, text,
			catalog.MinDedupWindow.Milliseconds(), catalog.MaxDedupWindow.Milliseconds())
	case owned:
		return core.Reject(core.CodeInvalidParameter, "topic[%s]: retry and dead-letter topics cannot deduplicate", t.Name)
	case s.store.Catalog.AnyDeduplicates():
		return nil
	}
	return s.requireFormat(shard.DedupFormat, "deduplication")
}

// Fits reports whether a send to topic may be added. Topics with and without deduplication need separate batches, or
// else the latter's sends would wait for the other broker groups too, and be overtaken by later ones.
func (p *Batch) Fits(topic []byte) bool {
	if p.topic == nil || p.topic.topic.Name == string(topic) || !p.s.store.Catalog.AnyDeduplicates() {
		return true
	}
	e, ok := p.s.store.Catalog.Topic(string(topic))
	return p.topic.dedup == (ok && e.DedupWindow() > 0)
}

// DuplicateIn precedes the original's broker group in the remark of a send that was not stored again.
const DuplicateIn = "duplicate of a message in "

// fillRepeated is like fill, but gives each duplicate the location of its original. It returns false if the request has
// no duplicate.
func (p *Batch) fillRepeated(r *Result, of span) (repeated bool) {
	out := *r
	for i := of.from; i < of.from+of.n; i++ {
		it, o := &p.batch.Items[i], p.batch.Originals[i]
		if o == nil && it.Gone || o != nil && o.Position == 0 { // the topic was deleted
			return false
		}
		if repeated = repeated || o != nil; o == nil {
			o = &shard.Original{StoreHost: r.StoreHost, QueueID: of.queue, Offset: it.Offset, Position: it.Position}
		}
		if i == of.from {
			out.StoreHost, out.QueueID, out.QueueOffset, out.Position, out.Due = o.StoreHost, o.QueueID, o.Offset, o.Position, o.Due
		}
		if of.n == 1 {
			out.Remark = DuplicateIn + o.Broker
		}
		if of.n > 1 {
			out.TransactionID, out.Positions, out.Hosts = nil, append(out.Positions, o.Position), append(out.Hosts, o.StoreHost)
		} else if o.Recallable {
			out.RecallHandle = RecallHandle(it.Dedup.Name, o.Broker, o.Due, o.ID)
		}
	}
	if repeated {
		*r = out
	}
	return repeated
}
