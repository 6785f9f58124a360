package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
)

const (
	deadline    = 60 * second  // within which a cause should be named
	observation = 180 * second // how long findings are checked after the last cause starts
)

// An Outcome is the result of one generated incident.
type Outcome struct {
	Setup  string
	Causes []Result
	// Wrong lists the findings that no injected cause makes true, and Harmful those whose advice would make one worse.
	Wrong, Harmful []string
}

// A Result describes how one cause was diagnosed.
type Result struct {
	Fault string
	// Code is the code of the finding that identified the cause within the deadline. Failing that, it is the code of a
	// finding that listed it as a possible cause, or else of the first finding about its group within the deadline. It
	// is empty if there was none.
	Code     string
	Named    bool          // a finding identified the cause within the deadline
	Narrowed bool          // it was not named in time, but listed as one of two possible causes
	After    time.Duration // until it was named; 0 if it never was
}

// Incident generates an incident with one or two causes after a healthy prefix of one minute to maxPrefix. If lose is
// not nil, it reports whether a bucket's signals are lost.
func Incident(seed uint64, maxPrefix time.Duration, lose func(end int64) bool) Outcome {
	w := newWorld(seed)
	w.lose = lose
	kinds := []fault{faults[seed%uint64(len(faults))]}
	first := w.prepare(kinds[0])
	groups := []*group{first}
	if other := oneOf(w, faults...); w.chance(0.2) && other.name != kinds[0].name {
		kinds = append(kinds, other)
		// A stop of all traffic would hide a consumer's fault, and a group without consumers has no load to speak of.
		combines := other.traffic && !kinds[0].traffic && (first.loaded || !other.shape.loaded) &&
			!slices.Contains([]string{"traffic stops", "no consumers", "not forwarding"}, kinds[0].name)
		if combines {
			groups = append(groups, first)
		} else {
			groups = append(groups, w.prepare(other))
		}
	}
	start := epoch + int64(w.logUniform(60, max(61, maxPrefix.Seconds()))*1e6)
	for _, g := range w.groups {
		g.routine(start)
	}
	out := Outcome{Setup: fmt.Sprintf("seed %d, prefix %ds", seed, (start-epoch)/second)}
	var causes []*cause
	for i, kind := range kinds {
		g := groups[i]
		c := &cause{fault: kind.name, group: g, at: start}
		if i > 0 && w.chance(0.7) {
			c.at += w.between(0, 90*time.Second)
		}
		c.began = c.at
		w.at(c.at, func() { kind.start(g, c) })
		causes, out.Causes = append(causes, c), append(out.Causes, Result{Fault: kind.name})
		out.Setup += fmt.Sprintf("; %s at +%ds in %v", kind.name, (c.at-start)/second, g)
	}
	w.run(causes[len(causes)-1].at+observation, func(active []findings.Finding) {
		for i := range active {
			out.judge(&active[i], causes, w.now, start)
		}
	})
	return out
}

// prepare adds the groups and topics that a fault needs.
func (w *world) prepare(kind fault) *group {
	g := w.addPipeline(kind.shape)
	g.loaded = kind.shape.loaded
	switch kind.name {
	case "shared dependency":
		g.partner = w.addPipeline(shape{})
	case "not forwarding":
		g.output = &topic{w: w, name: g.name + "-output", queues: make([][]message, 4)}
	}
	return g
}

func (g *group) String() string {
	return fmt.Sprintf("%s (%v, %.0f/s, %d queues, %d consumers, %d threads, batch %d, %.0f ms, spread %.2f)", g.name,
		g.model, g.topic.level(), len(g.topic.queues), len(g.consumers), g.threads, g.batch, g.seconds*1000, g.spread)
}

// concerns reports whether a finding is about the cause's group or topic.
func (c *cause) concerns(f *findings.Finding) bool {
	g := c.group
	return slices.Contains(f.Groups, g.name) || g.partner != nil && slices.Contains(f.Groups, g.partner.name) ||
		len(f.Groups) == 0 && (len(f.Topics) == 0 || f.Topics[0] == g.topic.name || f.Topics[0] == g.name+"-output")
}

// agrees reports whether a finding blames only the cause's culprits, if it has any, and contradicts none of its
// values.
func (c *cause) agrees(f *findings.Finding) bool {
	for _, id := range f.Consumers {
		if len(c.culprits) > 0 && !slices.ContainsFunc(c.culprits, func(one *consumer) bool { return one.id == id }) {
			return false
		}
	}
	for name, want := range c.values {
		if got, ok := f.Values[name]; ok && got != want {
			return false
		}
	}
	return true
}

func (o *Outcome) judge(f *findings.Finding, causes []*cause, now, start int64) {
	right, harmful := false, false
	for i, c := range causes {
		if now <= c.began || !c.concerns(f) {
			continue
		}
		r := &o.Causes[i]
		names := slices.Contains(c.names, f.Code) && c.agrees(f)
		narrows := slices.Contains(c.narrows, f.Code)
		blames := f.Code == findings.ConsumerSlow || f.Code == findings.RolloutSlow
		right = right || names || narrows || slices.Contains(c.effects, f.Code) && (!blames || c.agrees(f))
		harmful = harmful || !c.scalable && c.fault != "traffic drops" && now > c.at &&
			(f.Next.Code == findings.AddConsumers || f.Next.Code == findings.AddQueues)
		if names && r.After == 0 {
			r.After = time.Duration(max(1, now-c.at)) * time.Microsecond
			r.Named = now-c.at <= deadline
			if r.Named {
				r.Code, r.Narrowed = f.Code, false
			}
		}
		if !r.Named && now-c.at <= deadline && (r.Code == "" || narrows) {
			r.Code, r.Narrowed = f.Code, narrows
		}
	}
	// Two independent faults that start together really are simultaneous.
	right = right || f.Code == findings.SharedDependency && len(causes) > 1 &&
		causes[1].began-causes[0].began < 45*second
	note := func(list *[]string) {
		if !slices.ContainsFunc(*list, func(s string) bool { return strings.HasPrefix(s, f.Code+" ") }) {
			*list = append(*list, fmt.Sprintf("%s at %+ds %v", f.Code, (now-start)/second, f.Values))
		}
	}
	if !right {
		note(&o.Wrong)
	}
	if harmful {
		note(&o.Harmful)
	}
}

// Healthy simulates a healthy group with its routine events, and returns its findings, all of which are false.
func Healthy(seed uint64, length time.Duration) Outcome {
	w := newWorld(seed)
	g := w.addPipeline(shape{})
	g.routine(epoch + length.Microseconds())
	out := Outcome{Setup: fmt.Sprintf("seed %d, %v", seed, g)}
	w.run(epoch+length.Microseconds(), func(active []findings.Finding) {
		for i := range active {
			out.judge(&active[i], nil, w.now, epoch)
		}
	})
	return out
}

// A Matrix summarizes outcomes.
type Matrix struct {
	Incidents, Named int // an incident is named if all of its causes were
	Wrong, Harmful   int // incidents with such a finding
	rows             map[string]*row
}

type row struct {
	causes, named, narrowed, late, wrong, harmful int
	codes                                         map[string]int
	times                                         []time.Duration
}

// Add counts an outcome.
func (m *Matrix) Add(o Outcome) {
	if m.rows == nil {
		m.rows = map[string]*row{}
	}
	m.Incidents++
	m.Wrong += min(1, len(o.Wrong))
	m.Harmful += min(1, len(o.Harmful))
	if !slices.ContainsFunc(o.Causes, func(r Result) bool { return !r.Named }) {
		m.Named++
	}
	for _, result := range o.Causes {
		r := m.rows[result.Fault]
		if r == nil {
			r = &row{codes: map[string]int{}}
			m.rows[result.Fault] = r
		}
		r.causes++
		r.wrong += min(1, len(o.Wrong))
		r.harmful += min(1, len(o.Harmful))
		r.codes[result.Code]++
		switch {
		case result.Named:
			r.named++
			r.times = append(r.times, result.After)
		case result.Narrowed:
			r.narrowed++
		case result.After > 0:
			r.late++
		}
	}
}

// String returns the confusion matrix and the median time to detection, one fault per line.
func (m *Matrix) String() string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "fault\tcauses\tnamed\tnarrowed\tlate\tmissed\twrong\tharmful\tmedian\tfindings within 60 s")
	for _, name := range slices.Sorted(maps.Keys(m.rows)) {
		r := m.rows[name]
		var codes []string
		for _, code := range slices.Sorted(maps.Keys(r.codes)) {
			codes = append(codes, fmt.Sprint(cmp.Or(code, "none"), " ", r.codes[code]))
		}
		var median time.Duration
		slices.Sort(r.times)
		if len(r.times) > 0 {
			median = r.times[len(r.times)/2].Round(time.Second)
		}
		fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%v\t%s\n", name, r.causes, r.named, r.narrowed, r.late,
			r.causes-r.named-r.narrowed-r.late, r.wrong, r.harmful, median, strings.Join(codes, ", "))
	}
	t.Flush()
	fmt.Fprintf(&b, "%d incidents: %.1f%% named within 60 s, %d with a wrong finding, %d with harmful advice\n",
		m.Incidents, 100*float64(m.Named)/float64(max(1, m.Incidents)), m.Wrong, m.Harmful)
	return b.String()
}
