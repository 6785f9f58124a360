package group

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A Cohort is those members of a group that have the same subscriptions, and all pull or all pop. Broadcasting members are in none.
type Cohort struct {
	Key   string // the same on every broker
	Pulls bool
	Subs  map[string]Subscription // by topic
	IDs   []string                // sorted
}

// Cohorts lists the cohorts of a group, sorted by key. It is never modified, so the pointer changes if they do.
type Cohorts struct{ All []Cohort }

// Of returns the cohort of a client, or nil.
func (c *Cohorts) Of(clientID string) *Cohort {
	for i := range c.All {
		if _, found := slices.BinarySearch(c.All[i].IDs, clientID); found {
			return &c.All[i]
		}
	}
	return nil
}

// Readers returns the cohorts that pull a topic, or that pop it.
func (c *Cohorts) Readers(topic string, pull bool) (readers []*Cohort) {
	for i := range c.All {
		if _, subscribes := c.All[i].Subs[topic]; subscribes && c.All[i].Pulls == pull {
			readers = append(readers, &c.All[i])
		}
	}
	return readers
}

// A profile is what puts a member in a cohort. Its key is empty for a broadcasting member.
type profile struct {
	key   string
	pulls bool
	subs  map[string]Subscription
}

// profileOf ignores the versions of the subscriptions, and the order of their tags.
func profileOf(pulls bool, model string, subs map[string]Subscription) profile {
	if model == "BROADCASTING" {
		return profile{subs: subs}
	}
	parts := []string{"pop"}
	if pulls {
		parts[0] = "pull"
	}
	for _, topic := range slices.Sorted(maps.Keys(subs)) {
		parts = append(parts, topic, normalized(subs[topic]))
	}
	return profile{strings.Join(parts, "\x00"), pulls, subs}
}

func normalized(s Subscription) string {
	e := strings.TrimSpace(s.Expression)
	switch {
	case s.Type != "TAG":
		return s.Type + " " + e
	case e == "":
		return "*"
	}
	tags := strings.Split(e, "||")
	for i := range tags {
		tags[i] = strings.TrimSpace(tags[i])
	}
	slices.Sort(tags)
	return strings.Join(slices.Compact(tags), "||")
}

func (m *member) pulls() bool {
	return (&inspect.Member{Protocol: m.id.Protocol, ConsumeType: m.consumeType}).Pulls()
}

// profilesLocked yields the client ID and the profile of each of a group's members, including those known only from the restored snapshot.
func (r *Registry) profilesLocked(name string) iter.Seq2[string, *profile] {
	return func(yield func(string, *profile) bool) {
		if g := r.groups[name]; g != nil {
			for _, m := range g.members {
				if m.profile.key != "" && !yield(m.id.ClientID, &m.profile) {
					return
				}
			}
		}
		if old := r.restoredLocked(name); old != nil {
			for id := range old.ids {
				if p := old.profileOf(id); p.key != "" && !yield(id, p) {
					return
				}
			}
		}
	}
}

// regroupLocked is called after a group's members or their subscriptions may have changed.
func (r *Registry) regroupLocked(name string) {
	first, isSplit := "", false
	for _, p := range r.profilesLocked(name) {
		if isSplit = first != "" && p.key != first; isSplit {
			break
		}
		first = p.key
	}
	if isSplit {
		r.split[name] = true
	} else {
		delete(r.split, name)
	}
	r.splitCount.Store(int64(len(r.split)))
	if old, isKnown := r.cohorts.Load(name); isKnown && (first == "" || !old.(*Cohorts).equal(r.cohortsLocked(name))) {
		r.cohorts.Delete(name)
	}
}

func (c *Cohorts) equal(other *Cohorts) bool {
	return slices.EqualFunc(c.All, other.All, func(a, b Cohort) bool { return a.Key == b.Key && slices.Equal(a.IDs, b.IDs) })
}

// IsSplit reports whether a group has several cohorts. It takes no lock while no group has.
func (r *Registry) IsSplit(name string) bool {
	if r.splitCount.Load() == 0 {
		return false
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.split[name]
}

var noCohorts = &Cohorts{}

// Cohorts returns the cohorts of a group.
func (r *Registry) Cohorts(name string) *Cohorts {
	if c, isKnown := r.cohorts.Load(name); isKnown {
		return c.(*Cohorts)
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	c := r.cohortsLocked(name)
	if len(c.All) == 0 {
		return noCohorts
	}
	stored, _ := r.cohorts.LoadOrStore(name, c)
	return stored.(*Cohorts)
}

func (r *Registry) cohortsLocked(name string) *Cohorts {
	byKey := map[string]*Cohort{}
	for id, p := range r.profilesLocked(name) {
		if byKey[p.key] == nil {
			byKey[p.key] = &Cohort{Key: p.key, Pulls: p.pulls, Subs: p.subs}
		}
		byKey[p.key].IDs = append(byKey[p.key].IDs, id)
	}
	c := &Cohorts{}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		one := byKey[key]
		slices.Sort(one.IDs)
		one.IDs = slices.Compact(one.IDs)
		c.All = append(c.All, *one)
	}
	return c
}

// Peers returns the sorted client IDs among which a member divides the queues of its topics. If the group pulls with different
// subscriptions, each cohort reads all queues. Peers then returns nil for a client that it does not know.
func (r *Registry) Peers(name, clientID string) []string {
	if !r.IsSplit(name) {
		return r.ConsumerIDs(name)
	}
	cohorts, pulling := r.Cohorts(name), 0
	for i := range cohorts.All {
		if cohorts.All[i].Pulls {
			pulling++
		}
	}
	if pulling <= 1 {
		return r.ConsumerIDs(name)
	}
	if own := cohorts.Of(clientID); own != nil {
		return own.IDs
	}
	return nil
}
