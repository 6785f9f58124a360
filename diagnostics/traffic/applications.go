package traffic

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Application is the kind of a node that stands for all producers and consumer groups of an application.
const Application = "application"

// Apportioned is the evidence for a line between applications through a topic that has several senders.
const Apportioned Proof = "apportioned"

// An ApplicationMap shows how messages flow between applications. A producer or consumer group whose application is unknown keeps its
// own node. Its lines have no latencies.
type ApplicationMap struct {
	// Topics has the lines from applications to topics, and from topics to applications.
	Topics Map `json:"topics"`
	// Direct has the lines from one application to another, and all applications that have traffic. A line counts deliveries, so a
	// message that two groups of an application read counts twice. Its proof is recorded, or apportioned if its count is an estimate.
	Direct Map `json:"direct"`
}

// DrawApplications builds the map of applications. If only is not empty, it keeps that application and its neighbors.
func DrawApplications(t *trail.Traffic, toMicros int64, d *applications.Directory, only string) ApplicationMap {
	topics := newDrawing(t, toMicros)
	sender := func(f *trail.ClientCount) nodeKey {
		if a := d.OfSender(f.Client, producerGroup(f)); a != nil {
			return nodeKey{Application, a.Name}
		}
		return nodeKey{Producer, senderName(f)}
	}
	reader := func(f *trail.ClientCount) nodeKey {
		if a := cmp.Or(d.OfGroup(f.Group), d.OfClient(f.Client)); a != nil {
			return nodeKey{Application, a.Name}
		}
		return nodeKey{Group, f.Group}
	}
	for _, f := range sentOf(t) {
		topics.add(lineKey{sender(&f), nodeKey{Topic, f.Topic}}, f.Count, Recorded)
		topics.client(sender(&f), &f)
	}
	for _, f := range t.Refused {
		topics.add(lineKey{sender(&f), nodeKey{Topic, f.Topic}}, 0, Recorded).Failed += f.Count
	}
	for _, f := range t.Taken {
		topics.add(lineKey{nodeKey{Topic, f.Topic}, reader(&f)}, f.Count, Recorded)
		topics.client(reader(&f), &f)
	}
	for _, f := range t.Failed {
		topics.add(lineKey{nodeKey{Topic, f.Topic}, reader(&f)}, 0, Recorded).Failed += f.Count
	}
	for _, f := range t.Dead {
		topics.dead[reader(&f)] += f.Count
	}
	direct := topics.withoutTopics()
	if only != "" {
		center := nodeKey{Application, only}
		topics.keepAround(center)
		maps.DeleteFunc(direct.lines, func(k lineKey, _ *Line) bool { return k.from != center && k.to != center })
	}
	out := ApplicationMap{Topics: topics.done(), Direct: direct.done()}
	for _, n := range out.Topics.Nodes {
		if n.Kind != Topic && !slices.Contains(out.Direct.Nodes, n) {
			out.Direct.Nodes = append(out.Direct.Nodes, n)
		}
	}
	return out
}

// withoutTopics connects the senders of each topic to its readers. Deliveries are divided among the senders by their share of the sends.
func (d *drawing) withoutTopics() *drawing {
	out := &drawing{seconds: d.seconds, clients: d.clients, dead: d.dead, lines: map[lineKey]*Line{}}
	senders, sent := map[nodeKey][]lineKey{}, map[nodeKey]uint64{}
	for k, l := range d.lines {
		if k.to.kind == Topic && l.Messages > 0 {
			senders[k.to] = append(senders[k.to], k)
			sent[k.to] += l.Messages
		}
	}
	for k, read := range d.lines {
		for _, in := range senders[k.from] {
			share := float64(d.lines[in].Messages) / float64(sent[k.from])
			part := func(n uint64) uint64 { return uint64(math.Round(float64(n) * share)) }
			l := out.add(lineKey{in.from, k.to}, part(read.Messages), Apportioned)
			if len(l.Topics) == 0 {
				l.Proof = Recorded
			}
			if len(senders[k.from]) > 1 {
				l.Proof = Apportioned
			}
			l.Failed += part(read.Failed)
			l.Topics = append(l.Topics, k.from.name)
		}
	}
	for _, l := range out.lines {
		slices.Sort(l.Topics)
	}
	return out
}

// keepAround keeps the lines of a node, the senders of the topics that it reads, and the readers of those that it sends to.
func (d *drawing) keepAround(center nodeKey) {
	all := maps.Clone(d.lines)
	maps.DeleteFunc(d.lines, func(k lineKey, _ *Line) bool {
		isOwn := k.from == center || k.to == center
		return !isOwn && all[lineKey{k.to, center}] == nil && all[lineKey{center, k.from}] == nil
	})
}
