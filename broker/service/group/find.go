package group

import (
	"slices"
	"strings"
)

// Member is one connection of a consumer group.
type Member struct {
	Conn Conn
	ID   Identity
}

// Members returns a group's connections, sorted by client ID.
func (r *Registry) Members(name string) []Member {
	r.mu.RLock()
	defer r.mu.RUnlock()
	g := r.groups[name]
	if g == nil {
		return nil
	}
	out := make([]Member, 0, len(g.members))
	for c, m := range g.members {
		out = append(out, Member{c, m.id})
	}
	slices.SortFunc(out, func(a, b Member) int {
		if n := strings.Compare(a.ID.ClientID, b.ID.ClientID); n != 0 {
			return n
		}
		return strings.Compare(a.ID.Addr, b.ID.Addr)
	})
	return out
}

// Member returns the member of a group with the given client ID.
func (r *Registry) Member(name, clientID string) (Member, bool) {
	for _, m := range r.Members(name) {
		if m.ID.ClientID == clientID {
			return m, true
		}
	}
	return Member{}, false
}

// BindID associates a client ID with c before its first heartbeat, so that the reply to a request
// message can be routed to it. It does nothing and returns false if c is unknown or already has an
// ID, or if the ID is in use.
func (r *Registry) BindID(c Conn, clientID string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cl := r.conns[c]
	if cl == nil || cl.boundID != "" || r.byID[clientID] != nil {
		return false
	}
	r.bindIDLocked(c, cl, clientID)
	return true
}

// bindIDLocked indexes c under clientID. If several connections use the same ID, the one
// that was bound to it last wins.
func (r *Registry) bindIDLocked(c Conn, cl *client, clientID string) {
	if cl.boundID == clientID && r.byID[clientID] != nil {
		return
	}
	r.unbindIDLocked(c, cl)
	cl.boundID = clientID
	r.byID[clientID] = c
}

func (r *Registry) unbindIDLocked(c Conn, cl *client) {
	if r.byID[cl.boundID] == c {
		delete(r.byID, cl.boundID)
	}
}

// ConnByID returns the connection with the given client ID.
func (r *Registry) ConnByID(clientID string) (Conn, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	c, ok := r.byID[clientID]
	return c, ok
}
