package traffic

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/sender"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Kinds of nodes.
const (
	Producer = "producer"
	Topic    = "topic"
	Group    = "group"
)

// MaxLines limits the lines of a map. The busiest are kept.
const MaxLines = 2000

// Input holds the data that a map is built from.
type Input struct {
	Traffic   trail.Traffic
	ToMicros  int64
	Handovers []Handover
	Consumed  []compare.Consumed // a sample, for durations and traces
}

// Node is a producer, a topic or a consumer group.
type Node struct {
	// Kind is producer, topic or group. In a map of applications, it can also be application.
	Kind string `json:"kind"`
	// Name is the name of the topic or consumer group. For a producer it is the producer group or the host.
	Name string `json:"name"`
	// Clients is the number of processes that sent or consumed. It is 0 for a topic.
	Clients int `json:"clients"`
	// Dead is the number of messages that a group dead-lettered in the time range.
	Dead uint64 `json:"deadLetters"`
}

// A Line is a flow of messages from one node to another.
type Line struct {
	// FromKind is the kind of the source node.
	FromKind string `json:"fromKind"`
	// From is the name of the source node.
	From string `json:"from"`
	// ToKind is the kind of the destination node.
	ToKind string `json:"toKind"`
	// To is the name of the destination node.
	To string `json:"to"`
	// Messages is the number of messages in the time range.
	Messages uint64 `json:"messages"`
	// PerSecond is their average rate, in the part of the range since traffic started.
	PerSecond float64 `json:"perSecond"`
	// Failed counts rejected messages on a line to a topic, and failed first deliveries on a line to a group.
	Failed uint64 `json:"failed"`
	// P99Micros is the 99th percentile of the store latency on a line to a topic, and of the time from storing to
	// acknowledgment on a line to a group.
	P99Micros int64 `json:"p99Micros"`
	// Measured is the number of messages from which that percentile is computed.
	Measured int `json:"messagesMeasured"`
	// Proof is the evidence for the line: recorded, trace, keys, process or host. The last two are guesses.
	Proof Proof `json:"proof"`
	// Traced is the number of messages whose trace context proves the line.
	Traced int `json:"messagesTraced"`

	// OfProducer reports that the figures repeat those of a producer's line to the same topic. The group's share of them is unknown.
	OfProducer bool `json:"figuresOfProducer,omitempty"`

	// Topics lists the topics through which a line between two applications leads.
	Topics []string `json:"topics,omitempty"`

	// ProofText explains the evidence.
	ProofText string `json:"proofText"`
}

// A Map shows how messages flow between producers, topics and consumer groups.
type Map struct {
	// Nodes lists the endpoints of the lines.
	Nodes []Node `json:"nodes"`
	// Lines lists at most 2,000 lines, busiest first.
	Lines []Line `json:"lines"`
	// Hidden is the number of lines that are not listed.
	Hidden int `json:"linesLeftOut"`
}

type nodeKey struct{ kind, name string }

type lineKey struct{ from, to nodeKey }

type drawing struct {
	seconds   float64
	clients   map[nodeKey]map[string]bool
	dead      map[nodeKey]uint64
	lines     map[lineKey]*Line
	durations map[lineKey][]weighted
}

func newDrawing(t *trail.Traffic, toMicros int64) *drawing {
	return &drawing{clients: map[nodeKey]map[string]bool{}, dead: map[nodeKey]uint64{}, lines: map[lineKey]*Line{},
		durations: map[lineKey][]weighted{}, seconds: float64(toMicros-max(t.FromMicros, t.FirstMicros)) / 1e6}
}

// sentOf returns the sends. A scheduled message counts when it is sent, because the copy that becomes due has no producer.
func sentOf(t *trail.Traffic) []trail.ClientCount {
	return slices.DeleteFunc(slices.Concat(t.Sent, t.Scheduled), func(f trail.ClientCount) bool { return f.Timing == trail.TimingFired })
}

// Draw builds the map.
func Draw(l *Input) Map {
	d := newDrawing(&l.Traffic, l.ToMicros)
	for i := range l.Traffic.Taken {
		f := &l.Traffic.Taken[i]
		d.add(lineKey{nodeKey{Topic, f.Topic}, nodeKey{Group, f.Group}}, f.Count, Recorded)
		d.client(nodeKey{Group, f.Group}, f)
	}
	for i := range l.Traffic.Failed {
		f := &l.Traffic.Failed[i]
		d.add(lineKey{nodeKey{Topic, f.Topic}, nodeKey{Group, f.Group}}, 0, Recorded).Failed += f.Count
	}
	for i := range l.Traffic.Dead {
		d.dead[nodeKey{Group, l.Traffic.Dead[i].Group}] += l.Traffic.Dead[i].Count
	}
	from := d.senders(l)
	d.measure(l.Consumed, from)
	return d.done()
}

// senders adds the lines that lead to topics. It returns the source nodes for each topic and client ID.
func (d *drawing) senders(l *Input) map[[2]string][]nodeKey {
	links := chainsOf(l)
	from, names := map[[2]string][]nodeKey{}, map[string]nodeKey{}
	sent := sentOf(&l.Traffic)
	for i := range sent {
		f := &sent[i]
		to := nodeKey{Topic, f.Topic}
		sender := nodeKey{Producer, senderName(f)}
		nodes := make([]nodeKey, 0, 1)
		groups := withHandovers(links.groupsOf(f), f, l.Handovers)
		proven := slices.DeleteFunc(slices.Clone(groups), func(g link) bool { return g.proof.IsGuess() })
		// A producer without a producer group gets no node if a single consumer group is known to send its messages.
		hasNode := producerGroup(f) != "" || len(proven) != 1
		for _, c := range groups {
			by := nodeKey{Group, c.group}
			line := d.add(lineKey{by, to}, f.Count, c.proof)
			line.Traced = c.traced
			line.OfProducer = line.OfProducer || hasNode || c.proof.IsGuess()
			nodes = append(nodes, by)
		}
		if hasNode {
			nodes = append([]nodeKey{sender}, nodes...)
			d.add(lineKey{sender, to}, f.Count, Recorded)
			d.client(sender, f)
		}
		from[[2]string{f.Topic, f.Client}] = nodes
		if f.Client != "" { // the ID is unknown until the client's first heartbeat
			names[f.Client] = nodes[0]
		}
	}
	for i := range l.Traffic.Refused {
		f := &l.Traffic.Refused[i]
		node, known := names[f.Client]
		if !known {
			node = nodeKey{Producer, senderName(f)}
			d.client(node, f)
		}
		d.add(lineKey{node, nodeKey{Topic, f.Topic}}, 0, Recorded).Failed += f.Count
	}
	return from
}

func (d *drawing) add(k lineKey, count uint64, proof Proof) *Line {
	l := d.lines[k]
	if l == nil {
		l = &Line{FromKind: k.from.kind, From: k.from.name, ToKind: k.to.kind, To: k.to.name, Proof: proof}
		d.lines[k] = l
	}
	strength := []Proof{Host, Process, Keys, Traced, Recorded}
	if slices.Index(strength, proof) > slices.Index(strength, l.Proof) {
		l.Proof = proof
	}
	l.Messages += count
	return l
}

func (d *drawing) client(k nodeKey, f *trail.ClientCount) {
	if d.clients[k] == nil {
		d.clients[k] = map[string]bool{}
	}
	d.clients[k][cmp.Or(sender.ClientOf(f.Client, f.Addr).Process(), f.Client, f.Addr)] = true
}

type weighted struct {
	micros int64
	weight float64
}

func (d *drawing) measure(all []compare.Consumed, from map[[2]string][]nodeKey) {
	stored := map[string]bool{}
	for i := range all {
		m := &all[i]
		if took := m.Duration(compare.MetricTotal); took >= 0 && m.Group != "" {
			d.took(lineKey{nodeKey{Topic, m.Topic}, nodeKey{Group, m.Group}}, took, m.Weight)
		}
		took := m.Duration(compare.MetricStore)
		if id := m.Broker + "\x00" + m.ID; took >= 0 && !stored[id] {
			stored[id] = true
			for _, node := range from[[2]string{m.Topic, m.ProducerClient}] {
				d.took(lineKey{node, nodeKey{Topic, m.Topic}}, took, m.Weight)
			}
		}
	}
	for k, list := range d.durations {
		d.lines[k].P99Micros, d.lines[k].Measured = p99(list), len(list)
	}
}

func (d *drawing) took(k lineKey, micros int64, weight float64) {
	if d.lines[k] != nil {
		d.durations[k] = append(d.durations[k], weighted{micros, weight})
	}
}

func p99(list []weighted) int64 {
	slices.SortFunc(list, func(a, b weighted) int { return cmp.Compare(a.micros, b.micros) })
	total, seen := 0.0, 0.0
	for _, w := range list {
		total += w.weight
	}
	for _, w := range list {
		seen += w.weight
		if seen >= 0.99*total {
			return w.micros
		}
	}
	return list[len(list)-1].micros
}

func (d *drawing) done() Map {
	out := Map{Nodes: []Node{}, Lines: []Line{}}
	for _, l := range d.lines {
		l.PerSecond = math.Round(float64(l.Messages)/max(d.seconds, 1)*1000) / 1000
		out.Lines = append(out.Lines, *l)
	}
	slices.SortFunc(out.Lines, func(a, b Line) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(b.Failed, a.Failed),
			strings.Compare(a.From, b.From), strings.Compare(a.To, b.To), strings.Compare(a.FromKind, b.FromKind),
			strings.Compare(a.ToKind, b.ToKind))
	})
	out.Hidden = max(0, len(out.Lines)-MaxLines)
	out.Lines = out.Lines[:len(out.Lines)-out.Hidden]
	known := map[nodeKey]bool{}
	for i := range out.Lines {
		l := &out.Lines[i]
		l.Localize(catalog.Locale{})
		for _, k := range []nodeKey{{l.FromKind, l.From}, {l.ToKind, l.To}} {
			if known[k] {
				continue
			}
			known[k] = true
			out.Nodes = append(out.Nodes, Node{Kind: k.kind, Name: k.name, Clients: len(d.clients[k]), Dead: d.dead[k]})
		}
	}
	return out
}

// Localize implements catalog.Localizer.
func (l *Line) Localize(locale catalog.Locale) {
	l.ProofText = catalog.Section("traffic").Text(locale, string(l.Proof), nil)
}
