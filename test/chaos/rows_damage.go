package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

// damageRows corrupts a replica's files.
func damageRows() []*Row {
	w := "W1 W2 W7"
	said := []string{"is damaged", "is corrupt", "moving it aside"}
	said = append(said, ".seg: file already closed") // a pull was reading the damaged log when it was moved aside
	row := func(n int, fault string, run func(*Round)) *Row {
		return &Row{Number: n, Fault: fault, Workload: w, Body: 8 << 10, Pause: 10 * time.Millisecond, Allowed: said,
			Run: run}
	}
	lag := row(32, "the transfer of segments to a lagging replica is reset repeatedly", lagging)
	lag.Options = harness.ClusterOptions{Proxied: true, Extra: "  keepBytes: 67108864\n"}
	wiped := row(30, "a node loses its data directory and returns with the same ID", wipe)
	wiped.Body, wiped.Pause = 200, 2*time.Millisecond
	wiped.Allowed = append(said, "lost its data directory")
	old := row(29, "an old copy of a data directory is restored", oldCopy)
	old.Body, old.Pause = 200, 2*time.Millisecond
	return []*Row{
		row(24, "a bit flips in a sealed segment of one replica, while it is stopped and while it leads", flipSealed),
		row(25, "a bit flips in the last segment of a stopped replica", flipLast),
		row(26, "the end of the last segment is cut off", tear),
		row(27, "zeros or stale bytes after the end of the last segment", staleTail),
		row(28, "files of one replica are missing: index, checkpoint, sealed segment", missing), old, wiped, lag,
	}
}

func logDir(n *harness.Node, group string) string { return filepath.Join(n.Dir, group, "log") }

// segmentsOf returns the paths of a replica's segments, oldest first.
func segmentsOf(n *harness.Node, group string) []string {
	names, _ := filepath.Glob(filepath.Join(logDir(n, group), "*.seg"))
	slices.Sort(names)
	return names
}

// dataEnd returns the size of a file without its trailing zeros.
func dataEnd(name string) (int64, error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return 0, err
	}
	end := len(b)
	for end > 0 && b[end-1] == 0 {
		end--
	}
	return int64(end), nil
}

// lastWritten returns the newest segment that holds more than a header, and the end of its data.
func lastWritten(n *harness.Node, group string) (string, int64) {
	segs := segmentsOf(n, group)
	for i := len(segs) - 1; i >= 0; i-- {
		if end, err := dataEnd(segs[i]); err == nil && end > 8192 {
			return segs[i], end
		}
	}
	return "", 0
}

func flip(name string, at int64) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		return err
	}
	b[0] ^= 1 << rand.IntN(8)
	_, err = f.WriteAt(b[:], at)
	return err
}

// awaitSealed waits until a replica has count sealed segments. The load sends synchronously, so filling them takes
// longer than a minute on a busy machine.
func (r *Round) awaitSealed(n *harness.Node, group string, count int) bool {
	for end := time.Now().Add(4 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if last, _ := lastWritten(n, group); last != "" && slices.Index(segmentsOf(n, group), last) >= count {
			return true
		}
	}
	r.Fail("node %d has no sealed segments", n.ID)
	return false
}

// repaired waits until a replica has set its damaged log aside, fetched the log again and can vote. It fails the round
// after a minute.
func (r *Round) repaired(n *harness.Node, group string) {
	began := time.Now()
	for time.Since(began) < 60*time.Second {
		_, catchUp := os.Stat(filepath.Join(logDir(n, group), "repair"))
		_, moved := os.Stat(filepath.Join(logDir(n, group), "damaged"))
		if moved == nil && errors.Is(catchUp, fs.ErrNotExist) {
			r.Note("node %d repaired and voting after %v", n.ID, time.Since(began).Round(time.Millisecond))
			_ = os.RemoveAll(filepath.Join(logDir(n, group), "damaged"))
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	r.Fail("node %d: corruption in %s was not detected and repaired within a minute", n.ID, group)
}

// offline kills a node, modifies its files and restarts it.
func (r *Round) offline(n *harness.Node, what func() error) {
	n.Kill()
	if err := what(); err != nil {
		r.Fail("%v", err)
	}
	r.restart(n)
}

func flipSealed(r *Round) {
	n, g := r.Nodes[0], harness.Groups[0] // node 1 is the preferred leader, so consumers read the corrupt data
	if !r.spread(20*time.Second) || !r.awaitSealed(n, g, 2) {
		return
	}
	r.offline(n, func() error { return flip(segmentsOf(n, g)[0], 16<<20) })
	r.spread(30 * time.Second)
	r.readAnyway(g)
	r.repaired(n, g)
	r.spread(30 * time.Second)
	if !r.awaitSealed(n, g, 1) {
		return
	}
	if err := flip(segmentsOf(n, g)[0], 12<<20); err != nil {
		r.Fail("%v", err)
	}
	r.readAnyway(g)
	r.repaired(n, g)
}

// readAnyway reads all queues while one replica is corrupt. Reads may fail at first, but must never return wrong data.
func (r *Round) readAnyway(string) {
	if _, err := drainWithRetries(r.Nodes[0], r.Topic); err != nil {
		r.Fail("read with a damaged segment: %v", err)
	}
}

func flipLast(r *Round) {
	g := harness.Groups[0]
	for i := 0; i < 2 || r.More(time.Second); i++ {
		n := r.Nodes[i%len(r.Nodes)]
		r.offline(n, func() error {
			name, end := lastWritten(n, g)
			return flip(name, end/2)
		})
		r.repaired(n, g)
		if len(r.Bad) > 0 {
			return
		}
	}
}

func tear(r *Round) {
	g := harness.Groups[0]
	for i := 0; i < 3 || r.More(time.Second); i++ {
		n := r.Nodes[i%len(r.Nodes)]
		r.offline(n, func() error {
			name, end := lastWritten(n, g)
			cut := end - 1 - rand.Int64N(12000)
			size := int64(0)
			if st, err := os.Stat(name); err == nil {
				size = st.Size()
			}
			return errors.Join(os.Truncate(name, cut), os.Truncate(name, size))
		})
		time.Sleep(3 * time.Second)
		r.awaitAnyRepair(n, g)
	}
}

// awaitAnyRepair waits for the repair if the replica detected corruption.
func (r *Round) awaitAnyRepair(n *harness.Node, group string) {
	if _, err := os.Stat(filepath.Join(logDir(n, group), "damaged")); err == nil {
		r.Note("node %d detected corruption", n.ID)
		r.repaired(n, group)
	}
}

func staleTail(r *Round) {
	g := harness.Groups[0]
	for i := 0; i < 3 || r.More(time.Second); i++ {
		n := r.Nodes[i%len(r.Nodes)]
		r.offline(n, func() error { return staleBytes(n, g) })
		time.Sleep(3 * time.Second)
		r.awaitAnyRepair(n, g)
	}
}

// staleBytes copies older records after the newest one, as a reused file would contain them.
func staleBytes(n *harness.Node, group string) error {
	name, end := lastWritten(n, group)
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	b := make([]byte, 64<<10)
	if _, err := f.ReadAt(b, 4096); err != nil {
		return err
	}
	_, err = f.WriteAt(b, (end+4095)&^4095)
	return err
}

func missing(r *Round) {
	g := harness.Groups[0]
	if !r.awaitSealed(r.Nodes[0], g, 2) {
		return
	}
	for i, what := range []string{"segment", "sidecars", "checkpoint", "last", "node"} {
		n := r.Nodes[i%len(r.Nodes)]
		n.Kill()
		gone, err := remove(n, g, what)
		if err != nil {
			r.Fail("%v", err)
		}
		n.Start()
		if !n.AwaitAwake(30 * time.Second) {
			r.Note("without %s (%s): node %d does not start: %s", what, gone, n.ID, lastError(n))
			r.restoreFiles(n)
			continue
		}
		time.Sleep(4 * time.Second)
		r.Note("without %s (%s): node %d runs", what, gone, n.ID)
		r.awaitAnyRepair(n, g)
		if what == "node" {
			r.restoreFiles(n)
		} else if what == "segment" {
			r.leadAndRead(n, g)
		}
	}
}

// leadAndRead waits until a replica with a missing file leads, and reads all queues from it.
func (r *Round) leadAndRead(n *harness.Node, group string) {
	r.spread(30 * time.Second)
	r.Note("node %d leads %s: %v", n.ID, group, n.Leads(group))
	found, err := DrainAll(n, r.Topic)
	if err != nil {
		r.Fail("read from a leader that lacks a segment: %v", err)
	}
	lost := 0
	defer func() {
		if lost > 0 {
			r.restoreFiles(n)
		}
	}()
	for _, s := range r.P.History() {
		if s.Acked && s.Done.Before(r.Began) && found[s.At] != s.ID {
			lost++
		}
	}
	if lost > 0 {
		r.Fail("%d acked messages are not served by a leader that lacks a segment", lost)
	}
}

// remove moves some files of a stopped replica aside.
func remove(n *harness.Node, group, what string) (string, error) {
	dir := logDir(n, group)
	segs := segmentsOf(n, group)
	var names []string
	switch what {
	case "segment":
		names = segs[:1]
	case "last":
		last, _ := lastWritten(n, group)
		names = []string{last}
	case "node":
		names = []string{filepath.Join(n.Dir, "node")}
	case "checkpoint":
		names, _ = filepath.Glob(filepath.Join(dir, "*checkpoint*"))
	case "sidecars":
		all, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, a := range all {
			if st, err := os.Stat(a); err == nil && !st.IsDir() && !strings.HasSuffix(a, ".seg") &&
				!strings.Contains(a, "checkpoint") && !strings.HasSuffix(a, "LOCK") {
				names = append(names, a)
			}
		}
	}
	away := filepath.Join(filepath.Dir(n.Dir), fmt.Sprintf("away%d", n.ID))
	if err := os.MkdirAll(away, 0o755); err != nil {
		return "", err
	}
	said := ""
	for _, name := range names {
		said += " " + filepath.Base(name)
		if out, err := exec.Command("mv", name, away).CombinedOutput(); err != nil {
			return said, fmt.Errorf("%w %s", err, out)
		}
		_ = os.WriteFile(filepath.Join(away, filepath.Base(name)+".from"), []byte(name), 0o644)
	}
	return strings.TrimSpace(said), nil
}

// restoreFiles moves the files back and restarts the node.
func (r *Round) restoreFiles(n *harness.Node) {
	n.Kill()
	away := filepath.Join(r.Dir, fmt.Sprintf("away%d", n.ID))
	froms, _ := filepath.Glob(filepath.Join(away, "*.from"))
	for _, f := range froms {
		to, _ := os.ReadFile(f)
		_ = os.Rename(strings.TrimSuffix(f, ".from"), string(to))
	}
	r.restart(n)
}

func lastError(n *harness.Node) string {
	lines := strings.Split(strings.TrimSpace(n.Log()), "\n")
	return lines[len(lines)-1]
}

func oldCopy(r *Round) {
	n := r.Nodes[2]
	copyDir := filepath.Join(r.Dir, "copy")
	n.Kill()
	harness.Run(r.T, "cp", "-a", "--sparse=always", n.Dir, copyDir)
	r.restart(n)
	for r.More(time.Second) {
	}
	n.Kill()
	harness.Run(r.T, "rm", "-rf", n.Dir)
	harness.Run(r.T, "cp", "-a", "--sparse=always", copyDir, n.Dir)
	n.Start()
	if !n.AwaitAwake(20 * time.Second) {
		r.Fail("the node with the old copy does not run: %s", lastError(n))
	}
	time.Sleep(8 * time.Second)
	for _, g := range harness.Groups {
		r.awaitAnyRepair(n, g)
	}
}

func wipe(r *Round) {
	n := r.Nodes[2]
	n.Kill()
	harness.Run(r.T, "rm", "-rf", n.Dir)
	if err := os.MkdirAll(n.Dir, 0o755); err != nil {
		r.Fail("%v", err)
	}
	n.Start()
	for r.More(time.Second) {
	}
	for _, o := range r.Nodes[:2] {
		if !strings.Contains(o.Log(), "lost its data directory") {
			r.Fail("node %d did not log that it rejects the node that lost its data", o.ID)
		}
	}
	for _, g := range harness.Groups {
		if n.Leads(g) {
			r.Fail("the wiped node leads %s", g)
		}
	}
	r.Away[n.ID] = "it lost its data directory, and the others reject it"
}

func lagging(r *Round) {
	n, g := r.Nodes[2], harness.Groups[0]
	n.Kill()
	first := segmentsOf(r.Nodes[0], g)[0]
	for end := time.Now().Add(60 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if segs := segmentsOf(r.Nodes[0], g); segs[0] > first && len(segs) > 2 {
			break
		}
	}
	r.Note("first segment %s → %s", filepath.Base(first), filepath.Base(segmentsOf(r.Nodes[0], g)[0]))
	for _, id := range []int{1, 2} {
		r.Proxies[[2]int{id, 3}].Break(6 << 20)
	}
	r.restart(n)
	time.Sleep(15 * time.Second)
	r.Note("%d and %d resets", r.Proxies[[2]int{1, 3}].Resets.Load(), r.Proxies[[2]int{2, 3}].Resets.Load())
}
