package chaos

import (
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

// processRows kills, pauses and restarts whole processes.
func processRows() []*Row {
	return []*Row{
		{Number: 1, Fault: "kill -9 of a leader every 6 s", Workload: "W1 W2 W7", Run: killLeaders},
		{Number: 2, Fault: "kill -9 of a follower, back after a while", Workload: "W1 W2 W7",
			Run: killFollower},
		{Number: 3, Fault: "kill -9 of all three at once", Workload: "W1 W2 W7", Run: killAll},
		{Number: 7, Fault: "SIGSTOP of a leader for 10 s", Workload: "W1 W2 W7", Run: pauseLeader},
		{Number: 8, Fault: "each node stopped for 3 s in turn", Workload: "W1 W2 W7", Run: pauseInTurn},
		{Number: 34, Fault: "graceful restart of each node in turn, with leadership transfer", Workload: "W1 W2 W7",
			Run: restartInTurn},
	}
}

// restart starts a stopped node and waits until it responds.
func (r *Round) restart(n *harness.Node) {
	n.Start()
	began := time.Now()
	if !n.AwaitAwake(60 * time.Second) {
		r.Fail("node %d did not restart", n.ID)
	}
	r.Note("node %d back after %v", n.ID, time.Since(began).Round(time.Millisecond))
}

func killLeaders(r *Round) {
	for i := 0; ; i++ {
		g := harness.Groups[i%len(harness.Groups)]
		if l := r.CurrentLeader(g); l != nil {
			at := time.Now()
			l.Kill()
			r.serving(g, at)
			time.Sleep(time.Second)
			r.restart(l)
		}
		if !r.More(6 * time.Second) {
			return
		}
	}
}

// serving waits until a broker group acknowledges a message that was sent after a fault at the given time, and notes
// how long that took. It fails the round after 30 seconds.
func (r *Round) serving(group string, at time.Time) {
	for time.Since(at) < 30*time.Second {
		if d := r.P.firstAck(group, at); d > 0 {
			r.Note("%s served again after %d ms", group, d.Milliseconds())
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
	r.Fail("%s does not serve 30 s after a fault that it should survive", group)
}

// firstAck returns how long after at the group first acknowledged a message that was sent after at, or 0.
func (p *Producers) firstAck(group string, at time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := time.Duration(0)
	for i := len(p.hist) - 1; i >= 0 && p.hist[i].Done.After(at); i-- {
		if s := &p.hist[i]; s.Acked && s.At.Group == group && s.Invoked.After(at) {
			first = s.Done.Sub(at)
		}
	}
	return first
}

func killFollower(r *Round) {
	f := r.Followers(harness.Groups[0])[rand.IntN(2)]
	f.Kill()
	for r.More(time.Second) {
	}
	r.restart(f)
	time.Sleep(5 * time.Second) // it catches up under load
}

func killAll(r *Round) {
	for {
		for _, n := range r.Nodes {
			n.Signal(syscall.SIGKILL)
		}
		for _, n := range r.Nodes {
			n.Kill()
		}
		at := time.Now()
		for _, n := range r.Nodes {
			n.Start()
		}
		r.serving(harness.Groups[0], at)
		if !r.More(8 * time.Second) {
			return
		}
	}
}

func pauseLeader(r *Round) {
	for {
		l := r.CurrentLeader(harness.Groups[0])
		if l == nil {
			r.Fail("%s has no leader", harness.Groups[0])
			return
		}
		at := time.Now()
		l.Signal(syscall.SIGSTOP)
		r.serving(harness.Groups[0], at)
		time.Sleep(10*time.Second - time.Since(at))
		l.Signal(syscall.SIGCONT)
		if !r.More(5 * time.Second) {
			return
		}
	}
}

func pauseInTurn(r *Round) {
	for i := 0; ; i++ {
		n := r.Nodes[i%len(r.Nodes)]
		n.Signal(syscall.SIGSTOP)
		time.Sleep(3 * time.Second)
		n.Signal(syscall.SIGCONT)
		if !r.More(2 * time.Second) {
			return
		}
	}
}

func restartInTurn(r *Round) {
	for i := 0; ; i++ {
		n := r.Nodes[i%len(r.Nodes)]
		if code := n.Stop(); code != 0 {
			r.Fail("node %d ended with exit code %d", n.ID, code)
		}
		r.restart(n)
		// With stale routes, all three tries of a message could go to the node that stops next.
		if !r.spread(time.Minute) {
			r.Fail("leaders and routes were not balanced a minute after node %d restarted", n.ID)
		}
		if i >= 2 && !r.More(0) {
			break
		}
	}
	r.checkNoFailedSends()
}

// spread waits until each node leads one broker group and the name servers and producers have the current
// routes. A producer could otherwise get an old route back from the next name server that it queries.
func (r *Round) spread(timeout time.Duration) bool {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if r.Balanced() && r.nameServersCurrent() && r.routesCurrent(r.P.routes()) && r.routesCurrent(r.O.routes()) {
			return true
		}
	}
	return false
}

func (r *Round) nameServersCurrent() bool {
	for _, server := range r.P.Servers {
		if routes, err := queryRoute(server); err != nil || !r.routesCurrent(routes) {
			return false
		}
	}
	return true
}

// routesCurrent reports whether routes lead to each broker group's preferred leader.
func (r *Round) routesCurrent(routes map[string]string) bool {
	for i, g := range harness.Groups {
		if routes[g] != r.Nodes[i].Brokers[g] {
			return false
		}
	}
	return true
}

// checkNoFailedSends fails the row if a send failed in all its attempts. During a graceful restart, only an attempt
// that uses a stale route to the stopped node may fail.
func (r *Round) checkNoFailedSends() {
	again, failed := 0, 0
	why := map[string]int{}
	for _, s := range r.P.History() {
		if s.Tries > 1 || !s.Acked {
			again++
			why[kind(s.Why)]++
		}
		if !s.Acked {
			failed++
		}
	}
	r.Note("%d messages took more than one try, %d failed: %v", again, failed, why)
	if failed > 0 {
		r.Fail("%d messages failed during graceful restarts", failed)
	}
}

// kind reduces an error message to its category.
func kind(s string) string {
	for _, w := range []string{"connection refused", "connection reset", "EOF", "broken pipe", "i/o timeout",
		"no route", "NOT KNOWN", "code 14", "code 2", "code 1"} {
		if containsFold(s, w) {
			return w
		}
	}
	return s[:min(len(s), 60)]
}
