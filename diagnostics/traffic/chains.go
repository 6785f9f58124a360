package traffic

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/sender"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Proof is the kind of evidence for a line.
type Proof string

// Kinds of evidence, strongest first.
const (
	Recorded Proof = "recorded" // the broker received or delivered the messages
	Traced   Proof = "trace"    // sent messages carry the trace context of messages that the process consumed
	Keys     Proof = "keys"     // sent messages have the keys of messages that the group held at that time
	Process  Proof = "process"  // the same process consumes and sends
	Host     Proof = "host"     // the consumer and the producer run on the same host
)

// IsGuess reports whether only a shared process or host suggests a line.
func (p Proof) IsGuess() bool { return p == Process || p == Host }

// A Handover says that a consumer group sends to a topic through a producer group, as a flow has shown.
type Handover struct{ Group, Producer, Topic string }

// withHandovers adds the groups that are known to send a producer's messages.
func withHandovers(links []link, f *trail.ClientCount, known []Handover) []link {
	for _, h := range known {
		if h.Topic != f.Topic || h.Producer != f.Group {
			continue
		}
		if i := slices.IndexFunc(links, func(l link) bool { return l.group == h.Group }); i < 0 {
			links = append(links, link{group: h.Group, proof: Keys})
		} else if links[i].proof.IsGuess() {
			links[i].proof = Keys
		}
	}
	return links
}

// A chain links a consumer group to a topic that a producer in the same process, or on the same host, sends to.
type chain struct{ group, topic string }

// chains links a producer to the consumer groups that run in the same process or, if that is unknown, on the same
// host. Shared trace IDs confirm a link.
type chains struct {
	ofProcess, ofHost map[string]map[string]bool // sets of groups, by process and by host
	// unnamed is like ofHost, but has only the consumers whose process is unknown.
	unnamed map[string]map[string]bool
	traced  map[chain]int
}

func chainsOf(l *Input) *chains {
	c := &chains{ofProcess: map[string]map[string]bool{}, ofHost: map[string]map[string]bool{},
		unnamed: map[string]map[string]bool{}, traced: map[chain]int{}}
	for i := range l.Traffic.Taken {
		f := &l.Traffic.Taken[i]
		p := sender.ClientOf(f.Client, f.Addr)
		put(c.ofProcess, p.Process(), f.Group)
		put(c.ofHost, p.Host(), f.Group)
		if p.Process() == "" {
			put(c.unnamed, p.Host(), f.Group)
		}
	}
	c.countTraced(l.Consumed)
	return c
}

func put(m map[string]map[string]bool, key, group string) {
	if key == "" {
		return
	}
	if m[key] == nil {
		m[key] = map[string]bool{}
	}
	m[key][group] = true
}

// A link connects a producer to a consumer group.
type link struct {
	group  string
	proof  Proof
	traced int
}

// groupsOf returns the consumer groups that run in the same process as a producer. If the process of the producer or
// the consumers is unknown, it matches by host instead. If traces confirm some of the groups, it returns only those.
// It returns nil if several groups match only by host and no trace confirms any of them.
func (c *chains) groupsOf(f *trail.ClientCount) (list []link) {
	p := sender.ClientOf(f.Client, f.Addr)
	groups, proof := c.ofProcess[p.Process()], Process
	if p.Process() == "" {
		groups, proof = c.ofHost[p.Host()], Host
	} else if len(groups) == 0 {
		groups, proof = c.unnamed[p.Host()], Host
	}
	proven := false
	for g := range groups {
		l := link{g, proof, c.traced[chain{g, f.Topic}]}
		if l.traced > 0 {
			l.proof, proven = Traced, true
		}
		list = append(list, l)
	}
	if proven {
		list = slices.DeleteFunc(list, func(l link) bool { return l.traced == 0 })
	}
	if !proven && proof == Host && len(list) > 1 {
		return nil // a shared host does not show which group it is
	}
	slices.SortFunc(list, func(a, b link) int { return strings.Compare(a.group, b.group) })
	return list
}

// countTraced counts the messages that carry the trace ID of a message that their producer had consumed earlier.
func (c *chains) countTraced(all []compare.Consumed) {
	delivered := map[string][]*compare.Consumed{}
	for i := range all {
		if m := &all[i]; m.TraceIn != "" && m.Group != "" && !m.Filtered {
			delivered[m.TraceIn] = append(delivered[m.TraceIn], m)
		}
	}
	seen := map[[2]string]bool{}
	for i := range all {
		m := &all[i]
		if id := [2]string{m.Topic, m.ID}; !seen[id] {
			seen[id] = true
			if group := tracedGroup(m, delivered[m.TraceIn]); group != "" {
				c.traced[chain{group, m.Topic}]++
			}
		}
	}
}

// tracedGroup returns the only group that can have passed its trace on to m, or "".
func tracedGroup(m *compare.Consumed, ofTrace []*compare.Consumed) string {
	send := sender.Send{Producer: sender.ProducerOf(m.Message), AtMicros: m.ReceivedMicros, IsDeferred: m.Hidden()}
	for _, before := range ofTrace {
		if before.ID != m.ID && before.SentMicros <= m.ReceivedMicros {
			send.Deliveries = append(send.Deliveries, sender.Delivery{Reader: sender.Reader{Group: before.Group},
				Consumer: sender.ClientOf(before.ClientID, before.Addr), Origin: sender.ProducerOf(before.Message),
				FromMicros: before.SentMicros, ToMicros: before.SettledMicros, SharesTrace: true})
		}
	}
	if r := sender.Identify([]sender.Send{send}, nil); r.Evidence != sender.ByTiming {
		return r.Sender.Group
	}
	return ""
}
