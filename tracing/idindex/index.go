package idindex

import (
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An Index implements derive.IDIndex for one broker group. It is safe for concurrent use.
type Index struct {
	key     *Key
	setting func(name string) []byte

	mu     sync.Mutex
	topics map[string]compiledHistory // only topics that have a history
}

type compiledHistory struct {
	stored []byte
	latest int64 // position of the last change
	ruleAt func(position int64) *businessid.Rule
}

// New returns the index of a broker group. setting returns the value of one of the group's internal settings, as of the
// last applied entry. It must return the same slice until the value changes.
func New(key *Key, setting func(name string) []byte) *Index {
	return &Index{key: key, setting: setting, topics: map[string]compiledHistory{}}
}

// Hasher implements derive.IDIndex.
func (x *Index) Hasher() *trail.IDHasher { return x.key.await() }

// RuleAt implements derive.IDIndex. The entry at position must have been applied.
func (x *Index) RuleAt(topic string, position int64) *businessid.Rule {
	stored := x.setting(businessid.HistoryPrefix + topic)
	x.mu.Lock()
	defer x.mu.Unlock()
	known := x.topics[topic]
	if len(stored) > 0 && (len(known.stored) == 0 || &stored[0] != &known.stored[0]) {
		h, err := businessid.ParseHistory(stored)
		if err != nil {
			x.key.log.Error("the topic's business IDs are not indexed", "topic", topic, "err", err)
		}
		// While a replica is repaired, its settings go back to an earlier state.
		if latest := h.Latest().Position; latest >= known.latest {
			known.latest, known.ruleAt = latest, h.Compile()
		}
		known.stored = stored
		x.topics[strings.Clone(topic)] = known
	}
	if known.ruleAt == nil {
		return businessid.Auto
	}
	return known.ruleAt(position)
}
