package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

const simulated = "covered by the simulator's disk (broker/simulation)"

// diskRows make disks full or slow.
func diskRows() []*Row {
	w := "W1 W2 W7"
	waiting := []string{"no disk space for the log"} // a former leader needs space to truncate its log
	return []*Row{
		{Number: 18, Fault: "the leader's disk takes 20 writes a second", Workload: w, Run: slowDisk},
		{Number: 19, Fault: "fdatasync fails once", Workload: w, Skip: simulated},
		{Number: 20, Fault: "a write fails or is short", Workload: w, Skip: simulated},
		{Number: 22, Fault: "a leader's disk is full, and freed later", Workload: w, Body: 96 << 10,
			Pause:   30 * time.Millisecond,
			Allowed: waiting,
			Options: harness.ClusterOptions{DiskMiB: map[int]int{1: 1800}}, Run: func(r *Round) { fullDisks(r, 1) }},
		{Number: 23, Fault: "all disks are full, and freed later", Workload: w, Body: 96 << 10,
			Pause:   30 * time.Millisecond,
			Allowed: waiting,
			Options: harness.ClusterOptions{DiskMiB: map[int]int{1: 1800, 2: 1800, 3: 1800}},
			Run:     func(r *Round) { fullDisks(r, 1, 2, 3) }},
		{Number: 31, Fault: "kill at each fail point of roll, retention, checkpoint, copy", Workload: w,
			Skip: simulated},
	}
}

// cgroup moves a node's process into a new cgroup with the given controller settings.
func (r *Round) cgroup(n *harness.Node, controller string, settings map[string]string) bool {
	name := fmt.Sprintf("chaos-%d-%d-%d", os.Getpid(), r.Row.Number, n.ID)
	dir := filepath.Join("/sys/fs/cgroup", controller, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		r.Fail("this row needs the cgroup v1 controller %s: %v", controller, err)
		return false
	}
	r.T.Cleanup(func() { _ = os.Remove(dir) })
	for name, value := range settings {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(value), 0o644); err != nil {
			r.Fail("this row needs the cgroup v1 setting %s: %v", name, err)
			return false
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(fmt.Sprint(n.Pid())), 0o644); err != nil {
		r.Fail("cannot move node %d into its cgroup: %v", n.ID, err)
		return false
	}
	return true
}

// freeCgroup moves the process back to the root cgroup.
func (r *Round) freeCgroup(n *harness.Node, controller string) {
	_ = os.WriteFile(filepath.Join("/sys/fs/cgroup", controller, "cgroup.procs"), []byte(fmt.Sprint(n.Pid())), 0o644)
}

func slowDisk(r *Round) {
	l := r.Leader(harness.Groups[0])
	var st syscall.Stat_t
	if err := syscall.Stat(l.Dir, &st); err != nil {
		r.Fail("%v", err)
		return
	}
	dev := fmt.Sprintf("%d:%d 20", st.Dev>>8&0xfff, st.Dev&0xff)
	if !r.cgroup(l, "blkio", map[string]string{"blkio.throttle.write_iops_device": dev}) {
		r.Note("the disk could not be slowed")
		return
	}
	before := r.elections()
	for r.More(time.Second) {
	}
	r.Note("%d changes of leader; node %d: %v", r.elections()-before, l.ID, healthOf(l))
	r.freeCgroup(l, "blkio")
}

func ballast(n *harness.Node) string { return filepath.Join(n.Dir, "ballast") }

// fullDisks keeps the nodes' file systems full with a ballast file.
func fullDisks(r *Round, ids ...int) {
	r.spread(20 * time.Second)
	before := r.elections()
	for _, id := range ids {
		fill(r.Nodes[id-1])
	}
	acked, at := r.P.AckedSince("", r.Began), time.Now()
	for r.More(time.Second) || time.Since(at) < 10*time.Second {
		time.Sleep(100 * time.Millisecond)
		for _, id := range ids {
			if n := r.Nodes[id-1]; !n.Running() {
				r.Fail("node %d exited when its disk was full", id)
				return
			}
			fill(r.Nodes[id-1])
		}
	}
	r.Note("while full %d acked, %d changes of leader", r.P.AckedSince("", r.Began)-acked, r.elections()-before)
	if why := r.reasons(at); len(why) > 0 {
		r.Note("%v", why)
	}
	if len(ids) == len(r.Nodes) {
		r.readable()
	}
	for _, id := range ids {
		_ = os.Remove(ballast(r.Nodes[id-1]))
	}
}

func fill(n *harness.Node) {
	_ = exec.Command("sh", "-c", "cat /dev/zero >> "+ballast(n)).Run() // ends when there is no space
}

// reasons counts up to four distinct errors of the sends that failed since at.
func (r *Round) reasons(at time.Time) map[string]int {
	why := map[string]int{}
	for _, s := range r.P.History() {
		if s.Invoked.After(at) && !s.Acked {
			why[strings.TrimSpace(s.Why[:min(len(s.Why), 90)])]++
		}
	}
	for w := range why {
		if len(why) > 4 {
			delete(why, w)
		}
	}
	return why
}

// readable checks that stored messages can be read while the disks are full.
func (r *Round) readable() {
	if _, err := DrainAll(r.Nodes[0], r.Topic); err != nil {
		r.Fail("reads while the disks are full: %v", err)
	}
}
