package chaos

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// memberRows changes the membership of broker groups while nodes are killed and links are cut.
func memberRows() []*Row {
	return []*Row{{
		Number: 33, Fault: "a replica is removed and added again while the leader is killed or cut off",
		Workload: "W1 W2 W7", Run: changeMembers, Heal: restoreReplicas,
	}}
}

// changeMembers removes and adds replicas during faults. Like an operator, it repeats each request until it takes
// effect.
func changeMembers(r *Round) {
	faults := []func(*Round, *harness.Node){killDuringChange, cutDuringChange}
	for i := 0; ; i++ {
		g, l := r.next(i)
		if l == nil {
			return
		}
		away := r.Nodes[harness.Others(l.ID)[0]-1]
		if !r.changed(g, 0, away.ID, 30*time.Second) {
			return
		}
		r.requestChange(g, away.ID, 0) // in progress when the fault starts
		faults[i%len(faults)](r, l)
		if !r.changed(g, away.ID, 0, 60*time.Second) || !r.More(2*time.Second) {
			return
		}
	}
}

func killDuringChange(r *Round, leader *harness.Node) {
	leader.Kill()
	time.Sleep(time.Second)
	r.restart(leader)
}

func cutDuringChange(r *Round, leader *harness.Node) {
	for _, o := range harness.Others(leader.ID) {
		r.Lan.Cut(leader.ID, o)
	}
	time.Sleep(3 * time.Second)
	r.Lan.Heal()
}

// changed requests a membership change until it has taken effect.
func (r *Round) changed(group string, add, remove int, timeout time.Duration) bool {
	began, asked, why := time.Now(), 0, ""
	for ; time.Since(began) < timeout; time.Sleep(200 * time.Millisecond) {
		g, ok := r.group(group)
		in := func(id int) bool {
			return slices.ContainsFunc(g.Members,
				func(m inspect.BrokerMember) bool { return m.ID == uint64(id) && m.State != "learner" })
		}
		if ok && (add == 0 || in(add)) && (remove == 0 || !in(remove)) {
			if asked > 0 {
				r.Note("%s: add %d, remove %d: done after %v", group, add, remove,
					time.Since(began).Round(time.Millisecond))
			}
			return true
		}
		asked++
		if asked%5 == 1 {
			why = r.requestChange(group, add, remove)
		}
	}
	r.Fail("%s: add %d, remove %d: not done after %v: %s", group, add, remove, timeout, why)
	return false
}

// requestChange requests a membership change from the running nodes. It returns "" if one accepts it, and otherwise
// the last error.
func (r *Round) requestChange(group string, add, remove int) (why string) {
	for _, n := range r.Nodes {
		if !n.Running() {
			continue
		}
		c := rpc.Client{Addr: n.Brokers[group], Timeout: 5 * time.Second}
		f, err := c.Do(wire.BrokerGroupMembers,
			[]rpc.Field{{Name: "add", Value: fmt.Sprint(add)}, {Name: "remove", Value: fmt.Sprint(remove)}}, nil)
		if err == nil && f.Code == 0 {
			c.Close()
			return ""
		}
		why = fmt.Sprint(err)
		if err == nil {
			why = strings.Clone(string(f.Remark))
		}
		c.Close()
	}
	return why
}

// group returns the leader's view of a broker group.
func (r *Round) group(name string) (g inspect.BrokerGroup, ok bool) {
	l := r.CurrentLeader(name)
	if l == nil {
		return g, false
	}
	c := rpc.Client{Addr: l.Brokers[name], Timeout: 2 * time.Second}
	defer c.Close()
	f, err := c.Do(wire.BrokerGroupInfo, nil, nil)
	ok = err == nil && f.Code == 0 && json.Unmarshal(f.Body, &g) == nil
	return g, ok
}

// restoreReplicas restores three replicas in every broker group.
func restoreReplicas(r *Round) {
	r.Lan.Heal()
	for _, n := range r.Nodes {
		if !n.Running() {
			r.restart(n)
		}
	}
	for _, g := range harness.Groups {
		for id := range len(r.Nodes) {
			r.changed(g, id+1, 0, 60*time.Second)
		}
	}
}
