package group

import (
	"slices"
	"strings"
)

// After a start, a broker does not know its consumers until their next heartbeats, which are 30 seconds
// apart. Apache RocketMQ rejects their pulls until then, and the Go client releases all its queues for 20
// seconds when it is told that its group has no consumers. To avoid this, the broker temporarily relies on
// a Recollection, either saved before it stopped or received from another replica.

const (
	// RecallMillis is how long a Recollection is used: slightly longer than the heartbeat interval.
	RecallMillis = 35_000
	// HeardMillis is how long after its start a broker can expect to have heard from every client.
	// Clients take up to 30 seconds to learn its address, and up to 30 more to send a heartbeat.
	HeardMillis = 65_000
)

// Recollection is a snapshot of the connected consumers, in the form that is saved to disk and sent
// to other replicas.
type Recollection struct {
	AtMillis int64 `json:"atMillis"`
	// Complete reports whether the source had been running long enough to hear from all clients.
	Complete bool `json:"complete"`
	Now      bool `json:"-"` // live state, as opposed to a saved snapshot
	// Stopped reports whether the broker shut down cleanly after the snapshot, having responded to
	// all pending requests.
	Stopped bool               `json:"stopped,omitempty"`
	Groups  []RecollectedGroup `json:"groups"`
}

// RecollectedGroup is a consumer group in a Recollection.
type RecollectedGroup struct {
	ConsumerData          // latest settings, with the subscriptions of all members
	ClientIDs    []string `json:"clientIds"`
}

// recall is the Recollection that a registry currently uses in addition to heartbeats.
type recall struct {
	until  int64 // expiry time, in Unix ms
	now    bool
	groups map[string]*recalled
}

type recalled struct {
	ConsumerData
	ids   map[string]bool // clients that have not been heard from yet
	subs  map[string]Subscription
	heard bool // at least one recalled client has been heard from
}

// Recollect returns a snapshot of the consumers, including recalled ones that have not sent a
// heartbeat yet.
func (r *Registry) Recollect(now int64) *Recollection {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := &Recollection{AtMillis: now, Groups: []RecollectedGroup{}}
	for name, old := range r.recall.groups {
		if r.groups[name] == nil {
			out.add(r.idsLocked(name), old.ConsumerData)
		}
	}
	for name, g := range r.groups {
		d := ConsumerData{Group: name, ConsumeType: g.consumeType, Model: g.model, FromWhere: g.fromWhere}
		for _, s := range g.subs {
			d.Subscriptions = append(d.Subscriptions, s)
		}
		if old := r.rememberedLocked(name); old != nil {
			for topic, s := range old.subs {
				if _, snapshot := g.subs[topic]; !snapshot {
					d.Subscriptions = append(d.Subscriptions, s)
				}
			}
		}
		out.add(r.idsLocked(name), d)
	}
	slices.SortFunc(out.Groups, func(a, b RecollectedGroup) int { return strings.Compare(a.Group, b.Group) })
	return out
}

func (r *Recollection) add(ids []string, d ConsumerData) {
	if len(ids) > 0 {
		r.Groups = append(r.Groups, RecollectedGroup{d, ids})
	}
}

// Recall uses a snapshot for the next RecallMillis, replacing any earlier one. It ignores a
// snapshot that is at least ExpireAfterMillis old.
func (r *Registry) Recall(now int64, snapshot *Recollection) {
	if now-snapshot.AtMillis >= ExpireAfterMillis {
		return
	}
	next := recall{now + RecallMillis, snapshot.Now, map[string]*recalled{}}
	for _, g := range snapshot.Groups {
		k := &recalled{ConsumerData: g.ConsumerData, ids: map[string]bool{}, subs: map[string]Subscription{}}
		for _, id := range g.ClientIDs {
			k.ids[id] = true
		}
		for _, s := range g.Subscriptions {
			k.subs[s.Topic] = s
		}
		next.groups[g.Group] = k
	}
	r.replaceRecall(next)
}

// replaceRecall installs next, and notifies the groups whose list of consumers changes as a result.
func (r *Registry) replaceRecall(next recall) {
	var e effects
	r.mu.Lock()
	before := map[string][]string{}
	for name := range r.groups {
		before[name] = r.idsLocked(name)
	}
	r.recall = next
	for name, g := range r.groups {
		for _, m := range g.members {
			r.heardLocked(name, m.id.ClientID)
		}
		if len(g.members) > 0 && !slices.Equal(before[name], r.idsLocked(name)) {
			e.changed(name, g)
		}
	}
	r.mu.Unlock()
	r.runEffects(&e)
}

// rememberedLocked returns the recalled state of a group, or nil if the group has no recalled
// clients left to hear from.
func (r *Registry) rememberedLocked(name string) *recalled {
	if k := r.recall.groups[name]; k != nil && len(k.ids) > 0 {
		return k
	}
	return nil
}

// Awaits reports whether client id is a recalled member of the group that has not been heard from
// yet. If id is empty, it reports whether there is any such member.
func (r *Registry) Awaits(name, id string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	k := r.rememberedLocked(name)
	return k != nil && (id == "" || k.ids[id])
}

// heardLocked removes a client from the recalled members, because its actual state is now known. It
// reports whether the client was one of them.
func (r *Registry) heardLocked(name, id string) (known bool) {
	k := r.recall.groups[name]
	if k == nil || !k.ids[id] {
		return false
	}
	delete(k.ids, id)
	k.heard = true
	return true
}

// dropStaleRecallLocked is called when an unknown consumer joins a group. If no member from a saved
// snapshot has reconnected yet, the consumers were probably restarted along with the broker and
// have new IDs. The recalled members are then dropped, so that no queues are assigned to them.
func (r *Registry) dropStaleRecallLocked(name string) {
	if k := r.recall.groups[name]; k != nil && !k.heard && !r.recall.now {
		delete(r.recall.groups, name)
	}
}

// idsLocked returns the sorted client IDs of a group's members, including recalled ones.
func (r *Registry) idsLocked(name string) (ids []string) {
	if g := r.groups[name]; g != nil {
		for _, m := range g.members {
			ids = append(ids, m.id.ClientID)
		}
	}
	if k := r.rememberedLocked(name); k != nil {
		for id := range k.ids {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
