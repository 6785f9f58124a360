package lite

import "iter"

// ConsumerOffset is a consumer group's committed offset in a lite topic.
type ConsumerOffset struct {
	Group    string
	Offset   int64
	AtMicros int64
}

// Newest yields a parent's lite topics with their consumer offsets, most recently written first.
// The slice is reused between iterations.
func (s *Snapshot) Newest(parentName string) iter.Seq2[Topic, []ConsumerOffset] {
	return s.walk(parentName, func(p *savedParent) int32 { return p.newest }, func(l *topic) int32 { return l.older })
}

// Oldest is like Newest, but in the opposite order.
func (s *Snapshot) Oldest(parentName string) iter.Seq2[Topic, []ConsumerOffset] {
	return s.walk(parentName, func(p *savedParent) int32 { return p.oldest }, func(l *topic) int32 { return l.newer })
}

func (s *Snapshot) walk(parentName string, first func(*savedParent) int32,
	next func(*topic) int32) iter.Seq2[Topic, []ConsumerOffset] {
	return func(yield func(Topic, []ConsumerOffset) bool) {
		for _, p := range s.parents {
			if p.name != parentName {
				continue
			}
			var offsets []ConsumerOffset
			for i := first(&p); i != none; {
				l := s.topics.at(i)
				offsets = offsets[:0]
				for k := l.firstOffset; k != none; k = s.offsets.at(k).next {
					p := s.offsets.at(k)
					if group := s.groups[p.group]; group != "" {
						offsets = append(offsets, ConsumerOffset{group, p.offset, p.micros})
					}
				}
				if !yield(l.info(), offsets) {
					return
				}
				i = next(l)
			}
		}
	}
}

// Parents returns the current number of lite topics of each parent that has or had any.
func (t *Table) Parents() map[string]int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := map[string]int{}
	for name, p := range t.parents {
		all[name] = len(p.byID)
	}
	return all
}
