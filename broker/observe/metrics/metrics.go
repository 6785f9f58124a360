package metrics

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
)

// Names selects whether metric names are served with their unit suffix, without it, or both.
type Names string

// Values of Names.
const (
	NamesBoth     Names = "both"
	NamesDocs     Names = "docs"     // rocketmq_rpc_latency
	NamesSuffixed Names = "suffixed" // rocketmq_rpc_latency_milliseconds
)

// SeriesMax is the maximum number of series in one metric family, as in RocketMQ.
const SeriesMax = 50_000

// Options configures Metrics. Only Source is required; a nil field omits the corresponding metrics.
type Options struct {
	Source            Source
	Front             func() Front // connections and limits
	Trail             func() Trail
	Waiting           func() Waiting // scheduled messages and transactions
	Audit             func() audit.Stats
	Quotas            func() []inspect.QuotaState // with this node's own counters
	Backups           func() inspect.Backups
	Certificates      func() []inspect.Certificate
	PlaintextPeers    func() int      // nil on a single node
	Omitted           func() []string // the broker groups that the sources could not read
	Latency           *RPCLatency
	Proxy             bool // the node serves gRPC clients
	Version, Revision string
	Names             Names // defaults to NamesBoth
	// Topics and Groups limit how many topics and consumer groups get their own series. 0 means no limit.
	Topics, Groups int
}

// maxSizedTopics is the maximum number of topics that get their own size histogram. Beyond it there is one
// for each message type, because with 12,500 topics these histograms were most of a 30 MB scrape.
const maxSizedTopics = 1000

// Metrics collects and serves all metrics of the process.
type Metrics struct {
	registry *prometheus.Registry // process metrics and those of other packages
	broker   *gatherer            // metrics read from the sources
}

// New returns a Metrics for the given sources.
func New(o Options) (*Metrics, error) {
	if o.Source == nil {
		return nil, errors.New("metrics: Options.Source is required")
	}
	if o.Names == "" {
		o.Names = NamesBoth
	}
	if !slices.Contains([]Names{NamesBoth, NamesDocs, NamesSuffixed}, o.Names) {
		return nil, errors.New("metrics: names must be both, docs or suffixed, not " + string(o.Names))
	}
	m := &Metrics{prometheus.NewRegistry(), &gatherer{o: o, ledger: newLedger(o.Topics, o.Groups)}}
	return m, errors.Join(
		m.registry.Register(collectors.NewGoCollector()),
		m.registry.Register(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})),
		m.registry.Register(buildInfo(o)),
	)
}

// gathered returns a Gatherer for all metrics. If more than maxSized topics have received messages, it emits size
// histograms per message type instead of per topic.
func (m *Metrics) gathered(maxSized int) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) {
		all, err := m.registry.Gather()
		return byName(append(all, m.broker.gather(maxSized)...)), err
	}
}

// Registerer returns the registry to which other packages add their metrics.
func (m *Metrics) Registerer() prometheus.Registerer { return m.registry }

// Limits on scrapes.
const (
	maxScrapes    = 4 // concurrent scrapes
	scrapeTimeout = 20 * time.Second
)

// Handler returns the handler for /metrics. An error in one family does not fail the scrape. With
// the query sizes=topics, every topic gets a size histogram, however many there are. With once=true, only one node of a
// cluster serves the series that describe the whole cluster.
func (m *Metrics) Handler() http.Handler {
	o := promhttp.HandlerOpts{
		MaxRequestsInFlight: maxScrapes, Timeout: scrapeTimeout, ErrorHandling: promhttp.ContinueOnError,
		Registry: m.registry, EnableOpenMetrics: true,
	}
	type variant struct{ perTopic, once bool }
	handlers := map[variant]http.Handler{}
	for perTopic, maxSized := range map[bool]int{false: maxSizedTopics, true: math.MaxInt} {
		gather := m.gathered(maxSized)
		handlers[variant{perTopic, false}] = promhttp.HandlerFor(gather, o)
		handlers[variant{perTopic, true}] = promhttp.HandlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			all, err := gather()
			return m.withoutCopies(all), err
		}), o)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		once, err := strconv.ParseBool(cmp.Or(query.Get("once"), "false"))
		if err != nil {
			http.Error(w, fmt.Sprintf("invalid once %.40q: must be true or false", query.Get("once")), http.StatusBadRequest)
			return
		}
		handlers[variant{query.Get("sizes") == "topics", once}].ServeHTTP(w, r)
	})
}

func buildInfo(o Options) prometheus.Collector {
	g := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "contrail_build_info", Help: "Always 1. The labels describe the build.",
		ConstLabels: prometheus.Labels{"version": o.Version, "revision": o.Revision, "goversion": runtime.Version()},
	})
	g.Set(1)
	return g
}
