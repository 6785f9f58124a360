package live

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/journey"
)

// hasTopic reports whether a topic exists. The name server also knows those of brokers in other processes.
func (m *MissingTopics) hasTopic(name string) bool {
	return m.Names() != nil && m.Names().HasTopic(name) || slices.ContainsFunc(m.Groups.All(), func(b *groups.Replica) bool {
		_, ok := b.Catalog().Topic(name)
		return ok
	})
}

// topicNames returns the names of the applications' topics, some of them more than once.
func (m *MissingTopics) topicNames() (names []string) {
	if m.Names() != nil {
		names = m.Names().TopicNames()
	} else {
		for _, b := range m.Groups.All() {
			for _, t := range b.Catalog().Topics() {
				names = append(names, t.Name)
			}
		}
	}
	first := m.Groups.Meta()
	return slices.DeleteFunc(names, func(name string) bool {
		_, ofGroup := message.OwnerOf(name)
		return ofGroup || m.Groups.Find(name) != nil || first != nil && first.Svc.IsSystemTopic(name)
	})
}

// nearestTopic returns the visible topic that a client most likely meant by name, or "".
func nearestTopic(name string, existing []string, visible func(string) bool) (nearest string) {
	const otherCase, otherNamespace, typo, unlike = 0, 1, 2, 3
	best, bare := unlike, withoutNamespace(name)
	for _, topic := range existing {
		distance := unlike
		switch {
		case topic == name:
		case strings.EqualFold(topic, name):
			distance = otherCase
		case withoutNamespace(topic) == bare:
			distance = otherNamespace
		case journey.SimilarNames(topic, name):
			distance = typo
		}
		if distance < best && visible(topic) {
			best, nearest = distance, topic
		}
	}
	return nearest
}

func withoutNamespace(topic string) string { return topic[strings.LastIndexByte(topic, '%')+1:] }

// hintTime is how much of each second may be spent on hints in errors. A hint reads all topic names, and anyone can request one.
const hintTime = 20 * time.Millisecond

// A timeBudget limits optional work to hintTime per second. The zero value is ready for concurrent use.
type timeBudget struct {
	mu    sync.Mutex
	until time.Time // when the work so far is paid for
}

// spend runs work, unless the budget is used up.
func (b *timeBudget) spend(work func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	start := time.Now()
	if b.until.Sub(start) > time.Second {
		return
	}
	work()
	if b.until.Before(start) {
		b.until = start
	}
	b.until = b.until.Add(time.Since(start) * (time.Second / hintTime))
}
