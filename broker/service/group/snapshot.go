package group

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// After a start, a broker does not know its consumers until their next heartbeats, which are 30 seconds
// apart. Apache RocketMQ rejects their pulls until then, and the Go client releases all its queues for 20
// seconds when it is told that its group has no consumers. To avoid this, the broker temporarily relies on
// a Snapshot, either saved before it stopped or received from another replica.

const (
	// RestoredMillis is how long a restored Snapshot is used: slightly longer than the heartbeat interval.
	RestoredMillis = 35_000
	// HeardMillis is how long after its start a broker can expect to have heard from every client.
	// Clients take up to 30 seconds to learn its address, and up to 30 more to send a heartbeat.
	HeardMillis = 65_000
)

// Snapshot is a snapshot of the connected consumers, in the form that is saved to disk and sent
// to other replicas.
type Snapshot struct {
	AtMillis int64 `json:"atMillis"`
	// Complete reports whether the broker that took the snapshot had been running long enough to hear from all
	// clients.
	Complete bool `json:"complete"`
	Live     bool `json:"-"` // live state, as opposed to a saved snapshot
	// Stopped reports whether the broker shut down cleanly after the snapshot, having responded to
	// all pending requests.
	Stopped bool            `json:"stopped,omitempty"`
	Groups  []SnapshotGroup `json:"groups"`
}

// SnapshotGroup is a consumer group in a Snapshot.
type SnapshotGroup struct {
	ConsumerData          // latest settings, with the subscriptions of all members
	ClientIDs    []string `json:"clientIds"`
	// Cohorts is set if the members differ. Otherwise Pops says how all of them consume.
	Cohorts []SnapshotCohort `json:"cohorts,omitempty"`
	Pops    bool             `json:"pops,omitempty"`
}

// SnapshotCohort is a Cohort in a Snapshot.
type SnapshotCohort struct {
	Pulls         bool           `json:"pulls,omitempty"`
	Subscriptions []Subscription `json:"subscriptions"`
	ClientIDs     []string       `json:"clientIds"`
}

// restoredState is the Snapshot that a registry currently uses in addition to heartbeats.
type restoredState struct {
	until  int64 // expiry time, in Unix ms
	now    bool
	groups map[string]*restoredGroup
}

type restoredGroup struct {
	ConsumerData
	ids   map[string]bool // clients that have not been heard from yet
	subs  map[string]Subscription
	heard bool // at least one client from the snapshot has been heard from

	common profile
	own    map[string]*profile // by client ID, if the members differ
}

func (k *restoredGroup) profileOf(clientID string) *profile {
	return cmp.Or(k.own[clientID], &k.common)
}

func byTopic(subs []Subscription) map[string]Subscription {
	all := map[string]Subscription{}
	for _, s := range subs {
		all[s.Topic] = s
	}
	return all
}

// Snapshot returns a snapshot of the consumers, including those from the restored snapshot that have not sent a
// heartbeat yet.
func (r *Registry) Snapshot(now int64) *Snapshot {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := &Snapshot{AtMillis: now, Groups: []SnapshotGroup{}}
	for name, old := range r.restored.groups {
		if r.groups[name] == nil {
			out.add(r.idsLocked(name), old.ConsumerData)
		}
	}
	for name, g := range r.groups {
		d := ConsumerData{Group: name, ConsumeType: g.consumeType, Model: g.model, FromWhere: g.fromWhere}
		for _, s := range g.subs {
			d.Subscriptions = append(d.Subscriptions, s)
		}
		if old := r.restoredLocked(name); old != nil {
			for topic, s := range old.subs {
				if _, snapshot := g.subs[topic]; !snapshot {
					d.Subscriptions = append(d.Subscriptions, s)
				}
			}
		}
		out.add(r.idsLocked(name), d)
	}
	for i := range out.Groups {
		r.addCohortsLocked(&out.Groups[i])
	}
	slices.SortFunc(out.Groups, func(a, b SnapshotGroup) int { return strings.Compare(a.Group, b.Group) })
	return out
}

func (r *Registry) addCohortsLocked(g *SnapshotGroup) {
	if !r.split[g.Group] {
		for _, p := range r.profilesLocked(g.Group) {
			g.Pops = !p.pulls
			break
		}
		return
	}
	for _, c := range r.cohortsLocked(g.Group).All {
		g.Cohorts = append(g.Cohorts, SnapshotCohort{c.Pulls, slices.Collect(maps.Values(c.Subs)), c.IDs})
	}
}

func (r *Snapshot) add(ids []string, d ConsumerData) {
	if len(ids) > 0 {
		r.Groups = append(r.Groups, SnapshotGroup{ConsumerData: d, ClientIDs: ids})
	}
}

// Restore uses a snapshot for the next RestoredMillis, replacing any earlier one. It ignores a
// snapshot that is at least ExpireAfterMillis old.
func (r *Registry) Restore(now int64, snapshot *Snapshot) {
	if now-snapshot.AtMillis >= ExpireAfterMillis {
		return
	}
	next := restoredState{now + RestoredMillis, snapshot.Live, map[string]*restoredGroup{}}
	for _, g := range snapshot.Groups {
		k := &restoredGroup{ConsumerData: g.ConsumerData, ids: map[string]bool{}, subs: byTopic(g.Subscriptions), own: map[string]*profile{}}
		k.common = profileOf(!g.Pops, g.Model, k.subs)
		for _, id := range g.ClientIDs {
			k.ids[id] = true
		}
		for _, c := range g.Cohorts {
			p := profileOf(c.Pulls, "", byTopic(c.Subscriptions))
			for _, id := range c.ClientIDs {
				k.own[id] = &p
			}
		}
		next.groups[g.Group] = k
	}
	r.replaceRestored(next)
}

// replaceRestored installs next, and notifies the groups whose list of consumers changes as a result.
func (r *Registry) replaceRestored(next restoredState) {
	var e effects
	r.mu.Lock()
	before := map[string][]string{}
	for name := range r.groups {
		before[name] = r.idsLocked(name)
	}
	if len(r.restored.groups)+len(next.groups) > 0 {
		r.changed.AddAll()
	}
	replaced := r.restored.groups
	r.restored = next
	for name, g := range r.groups {
		for _, m := range g.members {
			r.heardLocked(name, m.id.ClientID)
		}
		if len(g.members) > 0 && !slices.Equal(before[name], r.idsLocked(name)) {
			e.changed(name, g)
		}
	}
	for _, groups := range []map[string]*restoredGroup{replaced, next.groups} {
		for name := range groups {
			r.regroupLocked(name)
		}
	}
	r.mu.Unlock()
	r.runEffects(&e)
}

// restoredLocked returns a group's state from the restored snapshot. It returns nil if the snapshot does not list the
// group, or if all the clients that it lists for the group have been heard from.
func (r *Registry) restoredLocked(name string) *restoredGroup {
	if k := r.restored.groups[name]; k != nil && len(k.ids) > 0 {
		return k
	}
	return nil
}

// Awaits reports whether the restored snapshot lists client id as a member of the group and that client has not been
// heard from yet. If id is empty, it reports whether there is any such member.
func (r *Registry) Awaits(name, id string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	k := r.restoredLocked(name)
	return k != nil && (id == "" || k.ids[id])
}

// heardLocked removes a client from a group's members in the restored snapshot, because its actual state is now known.
// It reports whether the client was one of them.
func (r *Registry) heardLocked(name, id string) (known bool) {
	k := r.restored.groups[name]
	if k == nil || !k.ids[id] {
		return false
	}
	delete(k.ids, id)
	k.heard = true
	return true
}

// dropStaleRestoredLocked is called when a consumer that is not in the restored snapshot joins a group. If none of the
// group's members in that snapshot has reconnected yet, the consumers were probably restarted along with the broker
// and have new IDs. The group is then dropped from the snapshot, so that no queues are assigned to the old IDs. This
// applies only to a saved snapshot, not to another replica's live state.
func (r *Registry) dropStaleRestoredLocked(name string) {
	if k := r.restored.groups[name]; k != nil && !k.heard && !r.restored.now {
		delete(r.restored.groups, name)
	}
}

// idsLocked returns the sorted client IDs of a group's members, including those known only from the restored snapshot.
func (r *Registry) idsLocked(name string) (ids []string) {
	if g := r.groups[name]; g != nil {
		for _, m := range g.members {
			ids = append(ids, m.id.ClientID)
		}
	}
	if k := r.restoredLocked(name); k != nil {
		for id := range k.ids {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
