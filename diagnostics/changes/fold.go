package changes

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Thresholds for combining events into one change.
const (
	burstWindow  = 5 * time.Second  // events from several ports, nodes or clients of one machine
	joinWindow   = time.Minute      // consumers of a group that join or leave together
	minRepeats   = 4                // events needed for a repetition
	maxRepeatGap = 10 * time.Minute // a longer pause ends a repetition
	maxNames     = 3                // consumers named in one change
)

// digits matches the numbers in a text. Events are alike if their texts differ only in numbers; the text is compared
// and never interpreted. The query in tracing/clickhouse/changes.go groups events in the same way.
var digits = regexp.MustCompile(`[0-9]+(,[0-9]{3})*`)

// Events with the same key are alike.
type key struct{ kind, topic, group, instance, text string }

func keyOf(h *trail.Event) key {
	k := key{kindOf(h), h.Topic, h.Group, Instance(h.Client), digits.ReplaceAllString(h.Text, "…")}
	switch k.kind {
	case Left:
		k.text = "" // ignore the reason for leaving
	case trail.KindRepeat:
		k.text = h.Text // message IDs can differ only in their digits
	case trail.AboutReset:
		if r, ok := trail.ResetOf(h); ok { // one reset can move queues in both directions
			k.text = r.By + "\x00" + r.From
		}
	}
	return k
}

// Fold condenses events into changes, newest first. A repeating event becomes one change, and so do consumers that
// join or leave together. Events about retry topics are dropped.
func Fold(events []trail.Repeated) []Change { return fold(events, mergeByCause) }

// FoldWith is like Fold, but for an overview. It also combines the consumers of each application, so that a rolling deployment is
// one change, and the topics and groups that are created together.
func FoldWith(events []trail.Repeated, apps *applications.Directory) []Change {
	return fold(events, func(all []Change) []Change { return mergeByCause(mergeBulk(mergeByApplication(all, apps))) })
}

// fold combines alike events, and passes the result to merge, oldest first.
func fold(events []trail.Repeated, merge func([]Change) []Change) []Change {
	alike := map[key][]*trail.Repeated{}
	for i := range events {
		if strings.HasPrefix(events[i].Topic, trail.RetryPrefix) {
			continue // retry topics are created automatically with their groups
		}
		k := keyOf(&events[i].Event)
		alike[k] = append(alike[k], &events[i])
	}
	var all []Change
	for _, k := range slices.SortedFunc(maps.Keys(alike), compareKeys) {
		all = append(all, foldAlike(k, alike[k])...)
	}
	all = markRestarts(all)
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	all = merge(all)
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(b.ToMicros, a.ToMicros) })
	for i := range all {
		all[i].Summary = all[i].summary(catalog.Locale{})
	}
	return all
}

func compareKeys(a, b key) int {
	return cmp.Or(strings.Compare(a.kind, b.kind), strings.Compare(a.topic, b.topic), strings.Compare(a.group, b.group),
		strings.Compare(a.instance, b.instance), strings.Compare(a.text, b.text))
}

// foldAlike converts events with the same key to changes. A burst of events becomes one change, and so does a run of
// at least minRepeats bursts, unless the events are about a topic.
func foldAlike(k key, events []*trail.Repeated) (out []Change) {
	slices.SortFunc(events, func(a, b *trail.Repeated) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	var run []Change
	end := func() {
		if len(run) >= minRepeats && k.kind != trail.AboutTopic { // verdicts need every topic event
			run = []Change{mergeRun(run, events[0])}
		}
		out, run = append(out, run...), nil
	}
	for _, e := range events {
		if n := len(run); n > 0 && e.AtMicros-run[n-1].ToMicros < burstWindow.Microseconds() {
			run[n-1].absorb(&e.Event)
			continue
		} else if n > 0 && e.AtMicros-run[n-1].ToMicros > maxRepeatGap.Microseconds() {
			end()
		}
		run = append(run, newChange(k.kind, &e.Event))
	}
	end()
	if k.kind == trail.AboutReset {
		markLowerBounds(events, out)
	}
	return out
}

func newChange(kind string, h *trail.Event) Change {
	return Change{AtMicros: h.AtMicros, ToMicros: h.AtMicros, Kind: kind, Topic: h.Topic, Group: h.Group,
		Client: h.Client, Node: h.Node, Text: h.Text, Count: uint64(max(h.Count, 1)), Detail: h.Fields()}
}

// absorb adds an event from the same burst: another consumer on the same machine, or the same event again.
func (c *Change) absorb(h *trail.Event) {
	c.ToMicros = h.AtMicros
	if c.Kind == trail.AboutReset {
		c.addReset(h.Detail)
	}
	if h.Client != c.Client && (c.Kind == Joined || c.Kind == Left) {
		c.Count++
		c.Client = Instance(c.Client)
	}
}

// mergeRun combines a run of repeating changes into one. The store returns only the newest of many similar events, and
// oldest is the oldest one that it returned. If the run starts with that event, the omitted events belong to the run
// too.
func mergeRun(run []Change, oldest *trail.Repeated) Change {
	last := run[len(run)-1]
	gaps := make([]int64, 0, len(run))
	for i := 1; i < len(run); i++ {
		gaps = append(gaps, run[i].AtMicros-run[i-1].AtMicros)
	}
	slices.Sort(gaps)
	c := last
	c.AtMicros, c.Count, c.EveryMicros = run[0].AtMicros, uint64(len(run)), gaps[len(gaps)/2]
	if run[0].AtMicros == oldest.AtMicros && oldest.SinceMicros < oldest.AtMicros {
		c.AtMicros = oldest.SinceMicros
		c.Count = max(c.Count, oldest.Times)
	}
	if c.Kind == Joined || c.Kind == Left {
		c.Client = Instance(c.Client)
	}
	if c.Kind == trail.AboutReset {
		for i := range run[:len(run)-1] {
			c.addReset(run[i].Detail)
		}
	}
	return c
}

// markRestarts turns a consumer's repeated joins into a Restarts change, and drops the matching departures.
func markRestarts(all []Change) []Change {
	type member struct{ group, instance string }
	flaps := map[member][]Change{}
	for i := range all {
		if c := &all[i]; c.Kind == Joined && c.EveryMicros > 0 {
			c.Kind = Restarts
			m := member{c.Group, c.Client}
			flaps[m] = append(flaps[m], *c)
		}
	}
	gap := maxRepeatGap.Microseconds()
	return slices.DeleteFunc(all, func(c Change) bool {
		return c.Kind == Left && slices.ContainsFunc(flaps[member{c.Group, Instance(c.Client)}],
			func(f Change) bool { return c.AtMicros <= f.ToMicros+gap && c.ToMicros >= f.AtMicros-gap })
	})
}

// mergeByCause combines the consumers of a group that join or leave within a minute, and likewise the alerts of one
// rule, because they usually have one cause. all is ordered oldest first. A consumer whose version differs from the
// others stays separate.
func mergeByCause(all []Change) []Change {
	var out []Change
	open := map[[2]string]int{}             // index in out, by cause key
	seen := map[[2]string]map[string]bool{} // the consumers in that change
	for _, c := range all {
		k := c.causeKey()
		if k[0] == "" {
			out = append(out, c)
			continue
		}
		instance := Instance(c.Client)
		again := instance != "" && seen[k][instance] // a second join of the same consumer is a new change
		if i, ok := open[k]; ok && !again && c.AtMicros-out[i].AtMicros < joinWindow.Microseconds() {
			out[i].join(&c)
			seen[k][instance] = true
			continue
		}
		open[k], seen[k] = len(out), map[string]bool{instance: true}
		out = append(out, c)
	}
	return out
}

// causeKey returns a key that is equal for changes that may have the same cause. The key is empty for a change that is
// never combined.
func (c *Change) causeKey() [2]string {
	switch c.Kind {
	case Joined, Left:
		if c.Detail[detailOthers] == "" && !c.isOfApplication() {
			return [2]string{c.Kind, c.Group}
		}
	case alertFired, alertResolved:
		return [2]string{c.Kind, c.Detail[detailRule]}
	}
	return [2]string{}
}

// detailClients is the key of the first few consumer names in a combined change.
const detailClients = "clients"

func (c *Change) join(other *Change) {
	c.ToMicros, c.Count = max(c.ToMicros, other.ToMicros), c.Count+other.Count
	if c.Kind == alertFired || c.Kind == alertResolved {
		c.Group, c.Topic = "", ""
		c.Detail = map[string]string{trail.DetailCode: c.Detail[trail.DetailCode], detailRule: c.Detail[detailRule]}
		return
	}
	names := c.Detail[detailClients]
	if c.Client != "" {
		names = Instance(c.Client)
	}
	if own := Instance(other.Client); strings.Count(names, ", ") < maxNames-1 &&
		!slices.Contains(strings.Split(names, ", "), own) {
		names += ", " + own
	}
	detail := map[string]string{trail.DetailCode: c.Detail[trail.DetailCode], detailClients: names}
	if v := c.Detail[detailVersion]; v != "" && v == other.Detail[detailVersion] {
		detail[detailVersion] = v
	}
	c.Client, c.Detail = "", detail
}
