package simulation

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// deletions is the model for the invariant that covers every run: a stored message can be read at every replica, unless a
// log entry has deleted it and the majority's settings and clocks allowed that.
type deletions struct {
	first   map[queueKey]int64
	stored  map[queueKey][]int64 // store times, by offset
	keepFor map[string]time.Duration
}

func (w *world) addDeletionCommand(k entry.Kind, body []byte, r entry.Record) error {
	var put catalog.Topic
	if k == entry.KindTopicPut && json.Unmarshal(body, &put) == nil {
		w.deletions.keepFor[put.Name] = put.KeepFor()
	}
	if k != entry.KindDelete {
		return nil
	}
	d, err := entry.DecodeDeletion(body)
	for _, t := range d.Topics {
		for _, q := range t.Queues {
			p := queueKey{t.Topic, w.truth.created(t.Topic), q.ID}
			if q.From != w.deletions.first[p] || q.To > int64(len(w.deletions.stored[p])) {
				return fmt.Errorf("entry %d deletes offsets %d to %d of %s, which starts at %d", r.Index, q.From, q.To, p, w.deletions.first[p])
			}
			if !w.mayDelete(&t, q, w.deletions.stored[p][q.To-1], r.Pos) {
				return fmt.Errorf("entry %d deletes offset %d of %s by %s, which the settings do not allow", r.Index, q.To-1, p, t.Reason)
			}
			w.deletions.first[p] = q.To
		}
	}
	return err
}

// ageOf returns the highest age that the members other than the odd one have given a message.
func (w *world) ageOf(storedMillis int64) (age time.Duration) {
	for _, m := range w.members {
		if m.id != w.mix.odd {
			age = max(age, m.latest.Sub(time.UnixMilli(storedMillis)))
		}
	}
	return age
}

// mayDelete reports whether the members other than the odd one would delete a message, when the log ends at a position.
func (w *world) mayDelete(t *entry.DeletedTopic, r entry.DeletedRange, stored, end int64) bool {
	if w.unfinished != nil {
		return w.unfinished.mayDelete(t, r)
	}
	age := w.ageOf(stored)
	limits, keepFor, dead := w.mix.limits, w.deletions.keepFor[t.Topic], strings.HasPrefix(t.Topic, message.DeadPrefix)
	switch t.Reason {
	case entry.ByTopicAge:
		w.covered(Expiries)
		return keepFor > 0 && age >= keepFor
	case entry.ByAge: // the clocks differ by more than logKeepFor, and no run lasts as long as the default
		return keepFor == 0 && !dead && limits.Age == logKeepFor
	case entry.BySize:
		w.lettersDropped = w.lettersDropped || dead
		return limits.Bytes > 0 && (keepFor == 0 && !dead || end > limits.Bytes/2)
	}
	return false
}

// checkFirstOffsets checks a replica that has applied the whole log. checkMember reads the messages from those offsets.
func (w *world) checkFirstOffsets(m *member) {
	for _, name := range slices.Sorted(maps.Keys(w.truth.made)) {
		t := m.shard.Index().Lookup(name)
		// A follower may not have noticed a lost file yet, and nothing waits for lost dead letters.
		if t == nil || m.damaged && (!m.leads() || strings.HasPrefix(name, message.DeadPrefix) && m.shard.MissingMessages() != "") {
			continue
		}
		for _, q := range t.Queues() {
			p := queueKey{name, w.truth.made[name], q.ID}
			if first, _, _ := q.Bounds(); first != w.deletions.first[p] {
				w.violate("%s: %s starts at %d, but the log has deleted up to %d", m, p, first, w.deletions.first[p])
			}
		}
	}
	if why := m.shard.MissingMessages(); why != "" && !m.damaged {
		w.violate("%s reports damage, but its disk was never corrupted: %s", m, why)
	}
}
