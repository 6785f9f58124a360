package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
)

// Entry is a topic together with the log position at which it was created. Earlier messages belong
// to a deleted topic of the same name.
type Entry struct {
	Topic
	CreatedPos int64 `json:"createdPos"`
	// BySend reports that a send created the topic in this broker group, and that it has not been changed since. It is only a hint.
	BySend bool `json:"bySend,omitempty"`
}

// State holds the topics, groups and settings applied from the log. Only one goroutine may modify
// it, but any may read it.
type State struct {
	mu            sync.RWMutex
	topics        map[string]*Entry // values are replaced, never modified
	groups        map[string]*Group
	settings      map[string]*Setting
	prefixed      map[string]bool // the topics whose names start with SystemPrefix
	retaining     subset          // the topics that have their own retention
	deduplicating subset
	// deleted holds the names of topics whose deletion this process has applied. It is only a hint and is not saved in
	// snapshots.
	deleted map[string]bool

	version atomic.Uint64 // incremented on every change to a topic or group
	sorted  atomic.Pointer[sortedTopics]
}

// Version returns a counter that increases on every change to a topic or group. Callers use it to
// invalidate cached lookups.
func (s *State) Version() uint64 { return s.version.Load() }

// NewState returns an empty State.
func NewState() *State {
	return &State{topics: map[string]*Entry{}, groups: map[string]*Group{}, settings: map[string]*Setting{},
		prefixed: map[string]bool{}, retaining: subset{}, deduplicating: subset{}}
}

// PutTopic creates or updates a topic from its JSON encoding. pos is the log position of the command.
func (s *State) PutTopic(body []byte, pos int64) (Entry, error) {
	var e Entry
	if err := json.Unmarshal(body, &e); err != nil {
		return e, fmt.Errorf("decode topic: %w", err)
	}
	e.CreatedPos = pos
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.topics[e.Name]; old != nil {
		e.CreatedPos = old.CreatedPos
	}
	s.putLocked(&e)
	s.version.Add(1)
	return e, nil
}

// SystemPrefix starts the names of RocketMQ's newer system topics.
const SystemPrefix = "rmq_sys_"

func (s *State) putLocked(e *Entry) {
	s.topics[e.Name] = e
	if strings.HasPrefix(e.Name, SystemPrefix) {
		s.prefixed[e.Name] = true
	}
	s.retaining.put(e, e.KeepFor() > 0)
	s.deduplicating.put(e, e.DedupWindow() > 0)
}

// A subset holds the topics that use a feature, so that the others cost it nothing.
type subset map[string]*Entry

func (s subset) put(e *Entry, member bool) {
	delete(s, e.Name)
	if member {
		s[e.Name] = e
	}
}

func (s subset) sorted() []*Entry {
	return slices.SortedFunc(maps.Values(s), func(a, b *Entry) int { return strings.Compare(a.Name, b.Name) })
}

// WithSystemPrefix returns the topics whose names start with SystemPrefix, in unspecified order.
func (s *State) WithSystemPrefix() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Collect(maps.Keys(s.prefixed))
}

// DeleteTopic removes a topic.
func (s *State) DeleteTopic(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.topics, name)
	delete(s.prefixed, name)
	delete(s.retaining, name)
	delete(s.deduplicating, name)
	if s.deleted == nil || len(s.deleted) >= maxDeletedNames {
		s.deleted = map[string]bool{}
	}
	s.deleted[name] = true
	s.version.Add(1)
}

const maxDeletedNames = 10_000

// WasDeleted reports whether an earlier topic of this name is known to have been deleted. It can miss deletions,
// because the names are not saved and are all forgotten when there are maxDeletedNames of them.
func (s *State) WasDeleted(name string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.deleted[name]
}

// PutGroup creates or updates a group from its JSON encoding. millis is the timestamp of the command. It is a new group's creation
// time, unless the command has an earlier one from another broker group. No later message has an earlier store time.
func (s *State) PutGroup(body []byte, millis int64) (Group, error) {
	var g Group
	if err := json.Unmarshal(body, &g); err != nil {
		return g, fmt.Errorf("decode group: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g.CreatedMillis = min(cmp.Or(g.CreatedMillis, millis), millis)
	if old := s.groups[g.Name]; old != nil {
		g.CreatedMillis = old.CreatedMillis
	}
	s.groups[g.Name] = &g
	s.version.Add(1)
	return g, nil
}

// DeleteGroup removes a group.
func (s *State) DeleteGroup(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.groups, name)
	s.version.Add(1)
}

// Topic returns the named topic.
func (s *State) Topic(name string) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if e := s.topics[name]; e != nil {
		return *e, true
	}
	return Entry{}, false
}

// Group returns the named group.
func (s *State) Group(name string) (Group, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if g := s.groups[name]; g != nil {
		return *g, true
	}
	return Group{}, false
}

// Topics returns a copy of all topics, sorted by name.
func (s *State) Topics() []Entry {
	sorted := s.Sorted()
	out := make([]Entry, len(sorted))
	for i, e := range sorted {
		out[i] = *e
	}
	return out
}

// Sorted returns all topics, sorted by name. The caller must not modify them or the slice.
func (s *State) Sorted() []*Entry {
	version := s.Version()
	if last := s.sorted.Load(); last != nil && last.version == version {
		return last.topics
	}
	topics := s.All() // at least as new as version
	slices.SortFunc(topics, func(a, b *Entry) int { return strings.Compare(a.Name, b.Name) })
	s.sorted.Store(&sortedTopics{version, topics})
	return topics
}

type sortedTopics struct {
	version uint64
	topics  []*Entry
}

// All returns all topics in unspecified order, without copying them. The caller must not modify them.
func (s *State) All() []*Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]*Entry, 0, len(s.topics))
	for _, e := range s.topics {
		out = append(out, e)
	}
	return out
}

// Groups returns all groups, sorted by name.
func (s *State) Groups() []Group {
	s.mu.RLock()
	out := make([]Group, 0, len(s.groups))
	for _, g := range s.groups {
		out = append(out, *g)
	}
	s.mu.RUnlock()
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// Restore loads the output of Topics, Groups and Settings.
func (s *State) Restore(topics []Entry, groups []Group, settings []Setting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range topics {
		s.putLocked(&e)
	}
	for _, g := range groups {
		s.groups[g.Name] = &g
	}
	for _, k := range settings {
		s.settings[k.Name] = &k
	}
	s.version.Add(1)
}

// Reset removes all topics, groups and settings.
func (s *State) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.topics, s.groups, s.settings = map[string]*Entry{}, map[string]*Group{}, map[string]*Setting{}
	clear(s.prefixed)
	clear(s.retaining)
	clear(s.deduplicating)
	s.version.Add(1)
}

// GroupCount returns the number of groups.
func (s *State) GroupCount() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.groups)
}

// Count returns the number of topics.
func (s *State) Count() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.topics)
}
