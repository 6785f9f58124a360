package main

import (
	"fmt"
	"time"
)

// print writes the latencies of each phase, and how fast the replica caught up.
func (c *catchup) print() {
	kind := "segment files"
	if c.whole {
		kind = "entries"
	}
	fmt.Fprintf(c.out, "leader, new, others: cores used by the leader, the new replica and other processes\nopen loop %d/s, 1 KB, 16 connections; a log of %d MiB, transferred as %s\n",
		c.rate, c.bytes>>20, kind)
	fmt.Fprintf(c.out, "  %-22s %7s %8s %8s %8s %8s %8s %7s %7s %7s %7s\n", "phase", "s", "acks/s", "p50 ms", "p99",
		"p999", "max", "leader", "new", "others", "steal%")
	p99 := map[string]time.Duration{}
	for _, s := range c.phases {
		p99[s.text] = c.printPhase(s)
	}
	if before := p99[c.phases[0].text]; before > 0 {
		fmt.Fprintf(c.out, "  p99 during catch-up / before: %.2f (goal: 2)\n",
			float64(p99[c.phases[2].text])/float64(before))
	}
	fmt.Fprintf(c.out, "  caught up %.1f s after its start, %.0f MB/s (goal: 300), and voted after %.1f s\n",
		c.learned.Seconds(), float64(c.bytes)/1e6/c.learned.Seconds(), c.voting.Seconds())
	began, ended := c.arrival()
	fmt.Fprintf(c.out, "  its data directory grew from %.1f s to %.1f s, at %.0f MB/s with a one-second peak of %.0f MB/s\n",
		began.Seconds(), ended.Seconds(), float64(c.bytes)/1e6/max((ended-began).Seconds(), 0.1),
		fastest(c.moved, time.Second)/1e6)
}

// arrival returns when the new replica had received its first MiB, and when it had received 98% of the original log,
// both relative to its start. The time from then until it can vote is spent on verification, indexing and newer
// messages.
func (c *catchup) arrival() (began, ended time.Duration) {
	for _, m := range c.moved {
		if m.bytes > 1<<20 && began == 0 {
			began = m.at.Sub(c.began)
		}
		if m.bytes >= c.bytes/100*98 {
			return began, m.at.Sub(c.began)
		}
	}
	return began, c.learned
}

func (c *catchup) printPhase(s *phase) (p99 time.Duration) {
	took, refused, refusal := c.load.latencies(s)
	ms := func(q float64) float64 { return float64(quantileOf(took, q).Microseconds()) / 1000 }
	length := s.to.Sub(s.from).Seconds()
	fmt.Fprintf(c.out, "  %-22s %7.1f %8.0f %8.2f %8.2f %8.2f %8.1f %7.2f %7.2f %7.2f %7.1f", s.text, length,
		float64(len(took))/length, ms(0.5), ms(0.99), ms(0.999), ms(1),
		s.cores(0), s.cores(newNode), s.foreign(), stealPercent(s.before[0], s.after[0]))
	if refused > 0 {
		fmt.Fprintf(c.out, "   %d rejected: %s", refused, refusal)
	}
	fmt.Fprintln(c.out)
	return quantileOf(took, 0.99)
}

// cores returns the average number of cores that a node used.
func (s *phase) cores(node int) float64 { return s.cpu(node).Seconds() / s.to.Sub(s.from).Seconds() }

func (s *phase) cpu(node int) time.Duration { return max(0, s.after[node].cpu-s.before[node].cpu) }

// foreign returns the cores that other processes used. A high value invalidates the phase.
func (s *phase) foreign() float64 {
	var all time.Duration
	for i := range s.before {
		all += s.cpu(i)
	}
	return foreign(s.before[0], s.after[0], all)
}

// fastest returns the highest growth in bytes per second over any interval of the given length.
func fastest(moved []movement, length time.Duration) (most float64) {
	for i, from := 0, 0; i < len(moved); i++ {
		for moved[i].at.Sub(moved[from].at) > length {
			from++
		}
		if d := moved[i].at.Sub(moved[from].at); d > length/2 {
			most = max(most, float64(moved[i].bytes-moved[from].bytes)/d.Seconds())
		}
	}
	return most
}
