package shard

import (
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// keyReader reads what the indexes need of the properties of one entry's messages. Those end alike, with what the
// broker adds, so a known end is not parsed again.
type keyReader struct {
	unindexed []byte // the last properties of an earlier message, none of which is indexed
	tag       []byte // of the last message
}

// index notes a message's UNIQ_KEY and KEYS, and gives its tag's hash. v must not change while k is used.
func (k *keyReader) index(w *queue.Writer, t *queue.Topic, v message.View, pos int64) (tagHash int32) {
	w.AddLite(t, v, pos)
	k.tag = nil
	run, known := message.CutEnd(v.Properties(), k.unindexed)
	unindexed := run
	for len(run) > 0 {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		switch run = rest; string(name) {
		case message.PropTags:
			k.tag, tagHash = value, message.TagHash(value)
		case message.PropUniqKey:
			w.AddKey(t, value, pos)
		case message.PropResentFrom:
			w.AddResent(t, v, value, pos)
		case message.PropKeys:
			for key := range message.Keys(value) {
				w.AddKey(t, key, pos)
			}
		default:
			continue
		}
		unindexed = run
	}
	if !known {
		k.unindexed = unindexed
	}
	return tagHash
}
