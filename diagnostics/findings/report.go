package findings

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/signals"
)

// A Report is the result of an analysis up to one bucket.
type Report struct {
	Active   []Finding // ranked
	Ended    []Finding // the newest first
	Coverage Coverage
	Groups   map[string]Summary // by name, for the groups that have a full window of signals
	// Crowded holds the topics that have too many tags, producers or hosts to follow each of them.
	Crowded map[string]bool
	// Sends holds the recent rate of messages per second, for the topics that have a full window of signals.
	Sends map[string]float64
}

// Coverage describes the analyzed signals. An empty list of findings means "no problem" only if it is complete.
type Coverage struct {
	// FromMicros is the start of the time that the signals cover.
	FromMicros int64 `json:"fromMicros"`
	// ToMicros is the end of that time.
	ToMicros int64 `json:"toMicros"`
	// Complete reports that no signals are missing.
	Complete bool `json:"complete"`
	// MissingBrokers lists the broker groups without signals.
	MissingBrokers []string `json:"missingBrokerGroups"`
	// Code identifies the reason why it is incomplete.
	Code string `json:"code"`
	// Values holds the fields that the text is rendered from.
	Values map[string]string `json:"values"`
	// Text explains why it is incomplete.
	Text string `json:"text"`
}

// Incomplete marks the coverage as incomplete for the reason that code names in the catalog.
func (c *Coverage) Incomplete(code string, pairs ...any) {
	c.Complete, c.Code, c.Values = false, code, catalog.Values(pairs...)
	c.Localize(catalog.Locale{})
}

// Localize implements catalog.Localizer.
func (c *Coverage) Localize(l catalog.Locale) { c.Text = texts.Text(l, c.Code, c.Values) }

// A Summary describes the last half minute of a consumer group. Rates are per second.
type Summary struct {
	// Arrivals is the rate at which messages arrive for the group.
	Arrivals float64 `json:"arrivalsPerSecond"`
	// Completions is the rate at which the group completes messages, not counting retries.
	Completions float64 `json:"completionsPerSecond"`
	// UsualArrivals is the baseline arrival rate. It is 0 until there is a baseline.
	UsualArrivals float64 `json:"usualArrivalsPerSecond"`
	// UsualHoldMicros is an upper bound on the baseline time from delivery to acknowledgment. It is 0 until there is a
	// baseline.
	UsualHoldMicros int64 `json:"usualHoldMicros"`
	// Consumers summarizes each consumer.
	Consumers []ConsumerSummary `json:"consumers"`
	// Alike reports that a hold time is known for every consumer with messages, and that none is measurably slower
	// than its peers.
	Alike bool `json:"alike"`
}

// A ConsumerSummary describes the last half minute of a consumer.
type ConsumerSummary struct {
	// ClientID identifies the consumer.
	ClientID string `json:"clientId"`
	// Version is the version of its client library.
	Version string `json:"version"`
	// Network is the /16 (IPv4) or /48 (IPv6) network that it connects from.
	Network string `json:"network"`
	// Deliveries is the rate at which it receives messages.
	Deliveries float64 `json:"deliveriesPerSecond"`
	// Completions is the rate at which it completes messages.
	Completions float64 `json:"completionsPerSecond"`
	// FailureShare is the share of completed messages that failed, from 0 to 1.
	FailureShare float64 `json:"failureShare"`
	// InFlight is the number of messages that it has received and not acknowledged.
	InFlight int64 `json:"inFlight"`
	// OldestMicros is how long it has held the oldest of those messages.
	OldestMicros int64 `json:"oldestMicros"`
	// HoldAtLeastMicros is a lower bound on the median time from delivery to acknowledgment. It is -1 if unknown.
	HoldAtLeastMicros int64 `json:"holdAtLeastMicros"`
	// HoldAtMostMicros is an upper bound on that time. It is -1 if unknown.
	HoldAtMostMicros int64 `json:"holdAtMostMicros"`
}

func micros(seconds float64) int64 {
	if seconds < 0 {
		return -1
	}
	return int64(seconds * 1e6)
}

func (g *group) summary() Summary {
	recent, n := g.buckets.last(window), g.baseline.normal()
	s := Summary{Arrivals: recent.rate(arrived), Completions: recent.rate(processed), UsualArrivals: n.arrivals,
		UsualHoldMicros: micros(n.atMost)}
	r, timed := peerReference(fastest(g.consumers), window)
	s.Alike = timed
	for _, c := range g.consumers {
		b := c.buckets.last(window)
		s.Consumers = append(s.Consumers, ConsumerSummary{ClientID: c.ID, Version: c.version(), Network: c.network(),
			Deliveries: b.rate(delivered), Completions: b.rate(completed),
			FailureShare: ratio(b.sum(failed), b.sum(completed)), InFlight: int64(b.now().inFlight),
			OldestMicros: micros(float64(b.now().oldest)), HoldAtLeastMicros: micros(b.median(atLeast)),
			HoldAtMostMicros: micros(b.median(atMost))})
		busy := b.sum(delivered) > 0 || b.now().inFlight > 0
		if busy && (b.sum(completed) < 3 || b.last(2).max(atLeast) >= r.threshold()) {
			s.Alike = false
		}
	}
	return s
}

// Report returns the current findings and those that have ended.
func (a *Analyzer) Report() *Report {
	r := &Report{Active: a.Active(), Ended: slices.Clone(a.ended), Coverage: a.Coverage(),
		Groups: map[string]Summary{}, Crowded: map[string]bool{}, Sends: map[string]float64{}}
	slices.SortStableFunc(r.Ended, func(x, y Finding) int { return cmp.Compare(y.UntilMicros, x.UntilMicros) })
	for name, g := range a.groups {
		if len(g.buckets) >= window {
			r.Groups[name] = g.summary()
		}
	}
	for name, t := range a.topics {
		if len(t.total.buckets) >= window {
			r.Sends[name] = t.total.buckets.last(window).rate(messages)
		}
		if a.Crowded(name) {
			r.Crowded[name] = true
		}
	}
	return r
}

// Crowded reports whether a topic has too many tags, producers or hosts to follow each of them.
func (a *Analyzer) Crowded(topic string) bool {
	t := a.topics[topic]
	return t != nil && t.crowded > 0 && a.now-t.crowded <= (learnLag+slot)*stepMicros
}

// CoverageOf returns the coverage for the findings of one topic.
func (r *Report) CoverageOf(topic string) Coverage {
	c := r.Coverage
	if c.Complete && r.Crowded[topic] {
		c.Incomplete("coverage-crowded", "topic", topic, "limit", maxValues)
	}
	return c
}

// EndOf returns the end time of the finding with the given ID and detection time. It returns 0 if that finding is not
// among the recently ended ones.
func (a *Analyzer) EndOf(id string, detectedMicros int64) int64 {
	for i := len(a.ended) - 1; i >= 0; i-- {
		if f := &a.ended[i]; f.ID == id && f.DetectedMicros == detectedMicros {
			return f.UntilMicros
		}
	}
	return 0
}

// Coverage describes the signals up to the newest bucket.
func (a *Analyzer) Coverage() Coverage {
	c := Coverage{FromMicros: a.began - stepMicros, ToMicros: a.now, Complete: true, MissingBrokers: a.missing}
	switch {
	case a.now == 0:
		c.FromMicros = 0
		c.Incomplete("coverage-starting")
	case len(a.missing) > 0:
		c.Incomplete("coverage-missing", "brokers", list(a.missing))
	case a.now-a.began < (learnLag+slot)*stepMicros:
		c.Incomplete("coverage-starting")
	case a.now-a.interrupted < longWindow*stepMicros:
		c.Incomplete("coverage-interrupted")
	case a.now-a.limited < longWindow*stepMicros:
		c.Incomplete("coverage-limited", "groups", signals.MaxGroups, "consumers", signals.MaxConsumers,
			"queues", signals.MaxQueues, "topics", signals.MaxTopics)
	}
	return c
}

// Active returns the current findings, ranked and without their texts.
func (a *Analyzer) Active() []Finding {
	var all []Finding
	for _, f := range a.active {
		all = append(all, f.Finding)
	}
	rank(all)
	return all
}
