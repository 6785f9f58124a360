package site

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

const confirmTimeout = time.Second

func (a *Agent) report(q statusRequest) *Report {
	r, replicas := a.self, a.o.Replicas()
	r.Groups = make([]Group, len(replicas))
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i, s := range replicas {
		wg.Go(func() {
			confirmed := q.Confirm && s.Leads() && s.Barrier(ctx) == nil
			r.Groups[i] = Group{Name: s.Name, Frozen: s.Frozen(), End: s.End(), Leads: confirmed && s.Leads()}
		})
	}
	wg.Wait()
	if q.Epoch >= r.Epoch {
		r.History = nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	r.Now, r.Origin, r.Promised, r.Held = time.Now().UnixMilli(), a.state.Origin, a.state.Promised, a.state.Held
	for i, f := range a.followers {
		g := &r.Groups[i]
		g.CompleteUntil, g.Problem, g.Copying = f.completeLocked(g.End), f.problem, f.copying
	}
	if r.Standby {
		r.Problem = a.peerProblemLocked(&r)
		for _, name := range a.state.Groups {
			if r.Group(name).Name == "" {
				r.Groups = append(r.Groups, Group{Name: name, Problem: "not copied; add it to replication.nodes at site " + r.Site})
			}
		}
	}
	return &r
}

// peerProblemLocked returns why the other site is of no use to this node, or "".
func (a *Agent) peerProblemLocked(own *Report) string {
	problem := "site.peerNodes is empty"
	for _, p := range a.peers {
		switch {
		case !p.remote:
		case p.err != nil:
			problem = fmt.Sprintf("no node of site %s can be used; %s: %v", own.Peer, p.addr, p.err)
		case p.report.Epoch != own.Epoch:
			problem = fmt.Sprintf("site %s has not learned of the last promotion; check its site.peerNodes", own.Peer)
		case p.report.Standby == own.Standby:
			problem = "both sites have the same role; check site.startAs"
		default:
			return ""
		}
	}
	return problem
}

// Status returns the state of the standby site as far as this node knows it, or nil if there is none.
func (a *Agent) Status() *inspect.Site {
	if a == nil || !a.Standby() && a.self.Peer == "" {
		return nil
	}
	now := time.Now()
	s := &inspect.Site{Name: a.self.Site, Peer: a.self.Peer, Standby: a.Standby(), LagMillis: now.Sub(a.opened).Milliseconds()}
	if !a.started.Load() {
		return s
	}
	own := a.report(statusRequest{})
	s.Switching = slices.ContainsFunc(own.Groups, func(g Group) bool { return g.Frozen })
	a.mu.Lock()
	defer a.mu.Unlock()
	s.Problem = a.peerProblemLocked(own)
	all := slices.DeleteFunc(append([]*peer{{report: own, at: now}}, a.peers...),
		func(p *peer) bool { return p.report == nil || p.report.Epoch != own.Epoch })
	var lags []int64
	majority := 1
	for _, p := range all {
		r := p.report
		if !r.Standby {
			continue
		}
		majority, s.Switching = r.majority(), s.Switching || r.Held && p.err == nil
		if p.err == nil {
			s.Problem = cmp.Or(s.Problem, r.Obstacle())
		}
		if r.Complete() > 0 && r.isMember() { // each difference is taken on one clock
			lags = append(lags, r.Now-r.Complete()+now.Sub(p.at).Milliseconds())
		}
	}
	if slices.Sort(lags); len(lags) >= majority {
		s.LagMillis = max(0, lags[majority-1])
		s.CompleteUntil = now.UnixMilli() - s.LagMillis
	}
	return s
}

// Confirmed reports whether a standby's copy of the meta group has been up to date at some time in this epoch.
func (a *Agent) Confirmed() bool {
	if !a.Standby() || !a.started.Load() {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	meta := a.followers[0]
	return meta.reached.At > 0 && meta.End().Index >= meta.reached.Index
}
