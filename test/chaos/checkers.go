package chaos

import (
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/test/harness"
)

// Found maps positions to the IDs of the messages that are stored there.
type Found map[Place]string

// DrainAll reads every queue of every group through one node.
func DrainAll(n *harness.Node, topic string) (Found, error) {
	out := Found{}
	for _, g := range harness.Groups {
		for q := range int64(harness.Queues) {
			_, err := harness.Drain(n.Brokers[g], topic, q, func(v message.View) error {
				id := string(message.Property(v.Properties(), message.PropUniqKey))
				if body := v.Body(); string(body) != string(bodyOf(id, len(body))) {
					return fmt.Errorf("%s queue %d offset %d: message %s has the wrong body", g, q,
						v.QueueOffset(), id)
				}
				out[Place{Group: g, Queue: q, Offset: v.QueueOffset()}] = id
				return nil
			})
			if err != nil {
				return out, fmt.Errorf("%s through node %d: %w", g, n.ID, err)
			}
		}
	}
	return out, nil
}

// A Verdict is the result of comparing the send history with the stored messages.
type Verdict struct {
	Sent, Acked, Unknown   int
	Lost                   int
	Expired                int // acknowledged, then deleted by retention
	Explained, Unexplained int // duplicate copies
	Problems               []string
}

func (v *Verdict) problem(format string, args ...any) {
	if len(v.Problems) < 20 {
		v.Problems = append(v.Problems, fmt.Sprintf(format, args...))
	}
}

// Judge compares the send history with the stored messages. It checks that each acknowledged message is at the offset
// that the response gave, that every stored message was sent, that duplicates follow only attempts with an unknown
// outcome, and that each worker's messages are in order within a queue.
func Judge(hist []Sent, found Found) *Verdict {
	v := &Verdict{}
	copies, sent, first := map[string]int{}, map[string]bool{}, firsts(found)
	for _, id := range found {
		copies[id]++
	}
	for i := range hist {
		sent[hist[i].ID] = true
		if at := hist[i].At; hist[i].Acked && at.Offset < first[Place{Group: at.Group, Queue: at.Queue, Offset: 0}] {
			v.Sent, v.Acked, v.Expired = v.Sent+1, v.Acked+1, v.Expired+1
			continue
		}
		v.one(&hist[i], found, copies[hist[i].ID])
	}
	for place, id := range found {
		if !sent[id] {
			v.problem("%v holds %q, which was never sent", place, id)
		}
	}
	v.order(hist)
	return v
}

func (v *Verdict) one(s *Sent, found Found, copies int) {
	v.Sent++
	allowed := s.Unknown
	if s.Acked {
		v.Acked++
		allowed++
		if found[s.At] != s.ID {
			v.Lost++
			v.problem("LOST %s acked at %v %s: found %q", s.ID, s.At, s.Done.Format("15:04:05.000"), found[s.At])
		}
	} else if s.Unknown > 0 {
		v.Unknown++
	}
	if extra := copies - max(allowed, 1); extra > 0 {
		v.Unexplained += extra
		v.problem("%s is stored %d times: %d tries, %d of unknown outcome, acked %v (%s)", s.ID, copies, s.Tries,
			s.Unknown, s.Acked, s.Why)
	}
	if allowed == 0 && copies > 0 {
		v.problem("%s was rejected but is stored: %s", s.ID, s.Why)
	}
	v.Explained += max(0, min(copies, allowed)-1)
}

// order checks that a worker's acknowledged messages have increasing offsets in each queue.
func (v *Verdict) order(hist []Sent) {
	type key struct {
		worker int
		group  string
		queue  int64
	}
	last := map[key]int64{}
	for _, s := range hist {
		if !s.Acked {
			continue
		}
		k := key{s.Worker, s.At.Group, s.At.Queue}
		if before, ok := last[k]; ok && s.At.Offset <= before {
			v.problem("ORDER %s of worker %d is at %v, the one before it at %d", s.ID, s.Worker, s.At, before)
		}
		last[k] = s.At.Offset
	}
}

// Same compares the messages of two replicas from the first offset that both have, because retention may run between
// the two reads.
func Same(a, b Found) error {
	for _, pair := range [][2]Found{{a, b}, {b, a}} {
		first := firsts(pair[1])
		for place, id := range pair[0] {
			queue := Place{Group: place.Group, Queue: place.Queue}
			if other := pair[1][place]; other != id && place.Offset >= first[queue] {
				return fmt.Errorf("%v: one replica has %q, another %q", place, id, other)
			}
		}
	}
	return nil
}

// firsts returns the first offset of each queue.
func firsts(found Found) map[Place]int64 {
	first := map[Place]int64{}
	for place := range found {
		q := Place{Group: place.Group, Queue: place.Queue, Offset: 0}
		if begin, ok := first[q]; !ok || place.Offset < begin {
			first[q] = place.Offset
		}
	}
	return first
}

// SameLogs compares the raft logs of each group's replicas, using copies that are taken while they run. A replica may
// lack the newest entries, but the entries that they share must be identical.
func SameLogs(c *harness.Cluster, away map[int]string) error {
	for _, g := range harness.Groups {
		var sums []map[uint64]string
		for _, n := range c.Nodes {
			if away[n.ID] != "" {
				continue
			}
			s, err := entriesOf(n, g)
			if err != nil {
				return fmt.Errorf("node %d %s: %w", n.ID, g, err)
			}
			sums = append(sums, s)
		}
		if err := sameEntries(g, sums); err != nil {
			return err
		}
	}
	return nil
}

func sameEntries(group string, sums []map[uint64]string) error {
	common := 0
	for index, a := range sums[0] {
		for i, other := range sums[1:] {
			b, ok := other[index]
			if ok && a != b {
				return fmt.Errorf("%s entry %d: %s on one node, %s on the other (%d)", group, index, a, b, i+2)
			}
			if ok {
				common++
			}
		}
	}
	if common == 0 && len(sums[0]) > 0 {
		return fmt.Errorf("%s: the replicas have no entry in common", group)
	}
	return nil
}

// entriesOf copies a replica's log and returns a summary of each entry by index.
func entriesOf(n *harness.Node, group string) (map[uint64]string, error) {
	dir, err := os.MkdirTemp("", "contrail-copy-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if out, err := exec.Command("sh", "-c", "cp --sparse=always "+filepath.Join(n.Dir, group, "log")+"/*.seg "+
		dir).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w %s", err, out)
	}
	l, err := seglog.Open(vfs.OS{}, dir,
		seglog.Options{SegmentBytes: 32 << 20, Log: slog.New(slog.NewTextHandler(io.Discard, nil)), Foreground: true})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	return sumEntries(l)
}

// sumEntries returns each entry's term, length and checksum.
func sumEntries(l *seglog.Log) (map[uint64]string, error) {
	out := map[uint64]string{}
	for next := l.FirstIndex(); ; {
		after, err := l.Read(next, 8<<20, func(r seglog.Record) error {
			out[r.Index] = fmt.Sprintf("term %d, %d bytes %08x", r.Term, len(r.Data), crc32.ChecksumIEEE(r.Data))
			return nil
		})
		if err != nil || after == next {
			return out, err
		}
		next = after
	}
}

// Health is the resource usage of a process.
type Health struct{ RSSMiB, Files, Threads int }

func healthOf(n *harness.Node) (h Health) {
	pid := n.Pid()
	if pid == 0 {
		return h
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.SplitSeq(string(status), "\n") {
		if kb, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			_, _ = fmt.Sscanf(kb, "%d", &h.RSSMiB)
			h.RSSMiB /= 1024
		}
		if s, ok := strings.CutPrefix(line, "Threads:"); ok {
			_, _ = fmt.Sscanf(s, "%d", &h.Threads)
		}
	}
	fds, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	h.Files = len(fds)
	return h
}

func (h Health) String() string { return fmt.Sprintf("%d MiB %d fd", h.RSSMiB, h.Files) }

// logErrors returns up to three error lines from a node's log after byte offset since, ignoring those that contain an
// allowed text.
func logErrors(n *harness.Node, since int, allowed ...string) (out []string) {
	text := n.Log()
	for line := range strings.SplitSeq(text[min(since, len(text)):], "\n") {
		bad := slices.ContainsFunc([]string{"panic:", "fatal error:", "log-failed", "DATA RACE", "level=ERROR"},
			func(w string) bool { return strings.Contains(line, w) })
		if bad && !slices.ContainsFunc(allowed, func(w string) bool { return strings.Contains(line, w) }) &&
			len(out) < 3 {
			out = append(out, fmt.Sprintf("node %d: %s", n.ID, line[:min(len(line), 400)]))
		}
	}
	return out
}

// Recovered waits until every broker group has acknowledged a message after since. It returns the time elapsed since
// then, and false if that reached the timeout first.
func (p *Producers) Recovered(since time.Time, timeout time.Duration) (time.Duration, bool) {
	for time.Since(since) < timeout {
		all := true
		for _, g := range harness.Groups {
			all = all && p.AckedSince(g, since) > 0
		}
		if all {
			return time.Since(since), true
		}
		time.Sleep(5 * time.Millisecond)
	}
	return time.Since(since), false
}
