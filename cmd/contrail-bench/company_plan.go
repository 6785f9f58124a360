package main

import (
	"fmt"
	"math"
	"strings"
)

// The shape of a company of size 1.
const (
	companyApplications = 60
	companyTopics       = 400
	companyQueues       = 8 // of a topic in each broker group
	// zipfExponent gives the busiest topic a third of the traffic, and most topics less than a message a minute.
	zipfExponent = 2.2
)

var (
	companyBrokers = []string{clusterGroup, "broker-b", "broker-c"}
	departments    = strings.Fields("sales billing delivery stock campaigns loyalty payouts partners fraud support")
	subjects       = strings.Fields("orders parcels invoices customers prices returns")
)

// A companyPlan says which applications send to which topics, and which read them.
type companyPlan struct {
	applications []*application
	topics       []*companyTopic // the busiest first
	groups       []companyGroup  // including the unused ones
	unused       []companyGroup  // they have offsets, but no consumers
}

type application struct {
	name      string
	instances int
	topics    []*companyTopic // that it sends to
	groups    []companyGroup
}

type companyTopic struct {
	name      string
	rank      int
	perSecond float64
}

type companyGroup struct{ name, topic string }

// key returns the key of the topic's nth message.
func (t *companyTopic) key(n int) string { return fmt.Sprintf("ref-%d-%d", t.rank, n) }

// newCompanyPlan returns a company whose topics receive rate messages a second in all. The number of a topic's readers
// depends only on its rank, so companies of different sizes deliver about as many messages.
func newCompanyPlan(size, rate float64) *companyPlan {
	p := &companyPlan{}
	for i := range max(2, int(companyApplications*size)) {
		name := fmt.Sprintf("%s_%s_%d", departments[i%len(departments)], subjects[i%len(subjects)], i)
		p.applications = append(p.applications, &application{name: name, instances: 2 + i%3})
	}
	var weights float64
	for rank := range max(2, int(companyTopics*size)) {
		sender := p.applications[rank%len(p.applications)]
		t := &companyTopic{name: fmt.Sprintf("%s_state_changed_events_%d", sender.name, rank), rank: rank,
			perSecond: math.Pow(float64(rank)+3.5, -zipfExponent)}
		weights += t.perSecond
		sender.topics, p.topics = append(sender.topics, t), append(p.topics, t)
		p.addReaders(t)
	}
	for _, t := range p.topics {
		t.perSecond *= rate / weights
	}
	return p
}

// addReaders gives a topic its groups: three if it is busy, otherwise one or two, and sometimes an unused one as well.
func (p *companyPlan) addReaders(t *companyTopic) {
	const busyTopics, unusedEvery = 16, 6
	readers := 1 + t.rank%2
	if t.rank < busyTopics {
		readers = 3
	}
	for i := range readers {
		reader := p.applications[(7*t.rank+11*i+1)%len(p.applications)]
		g := companyGroup{fmt.Sprintf("GID_%s_reads_%s_%d", reader.name, t.name, i), t.name}
		reader.groups, p.groups = append(reader.groups, g), append(p.groups, g)
	}
	if t.rank%unusedEvery == unusedEvery-1 {
		g := companyGroup{"GID_retired_reads_" + t.name, t.name}
		p.unused, p.groups = append(p.unused, g), append(p.groups, g)
	}
}

// definitions returns the input of "contrail apply".
func (p *companyPlan) definitions() []byte {
	b := []byte("topics:\n")
	for _, t := range p.topics {
		b = fmt.Appendf(b, "  - {name: %s, queues: %d}\n", t.name, companyQueues)
	}
	b = append(b, "groups:\n"...)
	for _, g := range p.groups {
		b = fmt.Appendf(b, "  - {name: %s}\n", g.name)
	}
	return b
}
