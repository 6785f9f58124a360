package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// gatherer reads the sources at each scrape.
type gatherer struct {
	o       Options
	ledger  *ledger
	dropped atomic.Uint64
}

// gather performs one scrape. If more than maxSized topics have messages, size histograms are per
// message type instead of per topic.
func (c *gatherer) gather(maxSized int) []*dto.MetricFamily {
	n := c.o.Source.InspectNode()
	s := &scrape{o: &c.o, ledger: c.ledger, node: n, base: nodeLabels(n.Cluster, "broker", n.NodeID),
		families: map[string]*family{}}
	s.counters(maxSized)
	s.clients()
	s.latencies()
	s.log()
	s.brokerGroups()
	s.front()
	s.trail()
	s.backups()
	s.site()
	s.audit()
	s.quotas()
	s.tls()
	s.waiting()
	if c.o.Omitted != nil {
		s.emitOwn("broker_groups_omitted", "Broker groups that this node cannot read, so that its totals are incomplete.", gauge,
			float64(len(c.o.Omitted())))
	}
	dropped := c.dropped.Add(s.dropped)
	s.emitOwn("metrics_series_dropped_total", "Series dropped from scrapes because their metric family was too large.",
		counter, float64(dropped))
	return s.all()
}

// counters emits the metrics of topics and consumer groups. It locks the ledger, which carries
// state from one scrape to the next.
func (s *scrape) counters(maxSized int) {
	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	decay := s.ledger.begin(s.node.Now)
	s.topics(maxSized, decay)
	s.groups(decay)
	s.deliveries()
}

// scrape is the state of a scrape in progress.
type scrape struct {
	o        *Options
	ledger   *ledger
	node     inspect.Node
	known    map[string]*inspect.GroupLag
	names    map[string]string // label value of each consumer group: its name or _other
	base     []*dto.LabelPair
	families map[string]*family
	dropped  uint64
}

// emitWithUnit emits a value under the name without its unit suffix, with it, or both, as
// Options.Names selects.
func (s *scrape) emitWithUnit(name, suffix, help string, kind prometheus.ValueType, value float64, labels ...string) {
	for _, n := range s.spellings(name, suffix) {
		s.emit(n, help, kind, value, labels...)
	}
}

func (s *scrape) spellings(name, suffix string) []string {
	switch s.o.Names {
	case NamesDocs:
		return []string{name}
	case NamesSuffixed:
		return []string{name + suffix}
	}
	return []string{name, name + suffix}
}

// emitOwn emits a metric with the prefix contrail_.
func (s *scrape) emitOwn(name, help string, kind prometheus.ValueType, value float64, labels ...string) {
	s.emit("contrail_"+name, help, kind, value, labels...)
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func boolText(b bool) string {
	if b {
		return "true"
	}
	return "false"
}
