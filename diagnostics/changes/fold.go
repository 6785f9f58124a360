package changes

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// When events are one change.
const (
	atOnce      = 5 * time.Second  // ports, nodes and the clients of one machine that start together
	together    = time.Minute      // members of a group that come, or go, with each other
	repeatsFrom = 4                // events, from which on something repeats
	repeatsGap  = 10 * time.Minute // a longer pause ends a repetition
	namesMax    = 3                // of several consumers
)

// digits matches the numbers in a text. Events are alike if their texts differ only in numbers; the text is compared
// and never interpreted. The query in tracing/clickhouse/changes.go groups events in the same way.
var digits = regexp.MustCompile(`[0-9]+(,[0-9]{3})*`)

// key makes events alike.
type key struct{ kind, topic, group, who, text string }

func keyOf(h *trail.Event) key {
	k := key{kindOf(h), h.Topic, h.Group, Instance(h.Client), digits.ReplaceAllString(h.Text, "…")}
	switch k.kind {
	case Left:
		k.text = "" // a member that comes and goes may do so in several ways
	case trail.AboutReset:
		if r, ok := trail.ResetOf(h); ok { // one that moves a queue back and another one forward is one reset
			k.text = r.By + "\x00" + r.From
		}
	}
	return k
}

// Fold makes changes of events, newest first. What repeats is one change, and so are members that come together.
func Fold(events []trail.Repeated) []Change {
	alike := map[key][]*trail.Repeated{}
	for i := range events {
		if strings.HasPrefix(events[i].Topic, trail.RetryPrefix) {
			continue // the broker makes them with their groups
		}
		k := keyOf(&events[i].Event)
		alike[k] = append(alike[k], &events[i])
	}
	var all []Change
	for _, k := range slices.SortedFunc(maps.Keys(alike), compareKeys) {
		all = append(all, repeats(k, alike[k])...)
	}
	all = flapping(all)
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	all = gathered(all)
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(b.ToMicros, a.ToMicros) })
	for i := range all {
		all[i].Summary = all[i].summary(catalog.Locale{})
	}
	return all
}

func compareKeys(a, b key) int {
	return cmp.Or(strings.Compare(a.kind, b.kind), strings.Compare(a.topic, b.topic), strings.Compare(a.group, b.group),
		strings.Compare(a.who, b.who), strings.Compare(a.text, b.text))
}

// repeats tells events that are alike: those that follow each other again and again as one, others by themselves.
func repeats(k key, events []*trail.Repeated) (out []Change) {
	slices.SortFunc(events, func(a, b *trail.Repeated) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	var run []Change
	end := func() {
		if len(run) >= repeatsFrom && k.kind != trail.AboutTopic { // a message's verdict rests on each of those
			run = []Change{repeated(run, events[0])}
		}
		out, run = append(out, run...), nil
	}
	for _, e := range events {
		if n := len(run); n > 0 && e.AtMicros-run[n-1].ToMicros < atOnce.Microseconds() {
			run[n-1].also(&e.Event)
			continue
		} else if n > 0 && e.AtMicros-run[n-1].ToMicros > repeatsGap.Microseconds() {
			end()
		}
		run = append(run, one(k.kind, &e.Event))
	}
	end()
	if k.kind == trail.AboutReset {
		atLeast(events, out)
	}
	return out
}

func one(kind string, h *trail.Event) Change {
	return Change{AtMicros: h.AtMicros, ToMicros: h.AtMicros, Kind: kind, Topic: h.Topic, Group: h.Group,
		Client: h.Client, Node: h.Node, Text: h.Text, Count: uint64(max(h.Count, 1)), Detail: h.Fields()}
}

// also adds an event of the same moment: another consumer of the same machine, or the same one once more.
func (c *Change) also(h *trail.Event) {
	c.ToMicros = h.AtMicros
	if c.Kind == trail.AboutReset {
		c.addReset(h.Detail)
	}
	if h.Client != c.Client && (c.Kind == Joined || c.Kind == Left) {
		c.Count++
		c.Client = Instance(c.Client)
	}
}

// repeated makes one change of a run. oldest is the oldest event that was read: when the run begins with it, those that
// were left out belong to the run as well.
func repeated(run []Change, oldest *trail.Repeated) Change {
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

// flapping makes one change of a consumer's comings and goings.
func flapping(all []Change) []Change {
	type member struct{ group, who string }
	flaps := map[member][]Change{}
	for i := range all {
		if c := &all[i]; c.Kind == Joined && c.EveryMicros > 0 {
			c.Kind = Restarts
			m := member{c.Group, c.Client}
			flaps[m] = append(flaps[m], *c)
		}
	}
	gap := repeatsGap.Microseconds()
	return slices.DeleteFunc(all, func(c Change) bool {
		return c.Kind == Left && slices.ContainsFunc(flaps[member{c.Group, Instance(c.Client)}],
			func(f Change) bool { return c.AtMicros <= f.ToMicros+gap && c.ToMicros >= f.AtMicros-gap })
	})
}

// gathered makes one change of the members of a group that come, or go, within a minute, and of the alarms of one rule:
// one cause makes many. all are oldest first. A member with another version than the others is told by itself.
func gathered(all []Change) []Change {
	var out []Change
	open := map[[2]string]int{}             // what belongs together → place in out
	seen := map[[2]string]map[string]bool{} // the consumers in it
	for _, c := range all {
		k := c.belongs()
		if k[0] == "" {
			out = append(out, c)
			continue
		}
		who := Instance(c.Client)
		again := who != "" && seen[k][who] // a consumer that comes once more is another change
		if i, ok := open[k]; ok && !again && c.AtMicros-out[i].AtMicros < together.Microseconds() {
			out[i].join(&c)
			seen[k][who] = true
			continue
		}
		open[k], seen[k] = len(out), map[string]bool{who: true}
		out = append(out, c)
	}
	return out
}

// belongs is the same for changes that may have one cause; "": it is told by itself.
func (c *Change) belongs() [2]string {
	switch c.Kind {
	case Joined, Left:
		if c.Detail[detailOthers] == "" {
			return [2]string{c.Kind, c.Group}
		}
	case alarm, alarmOver:
		return [2]string{c.Kind, c.Detail[detailRule]}
	}
	return [2]string{}
}

// detailClients names some of several consumers.
const detailClients = "clients"

func (c *Change) join(other *Change) {
	c.ToMicros, c.Count = max(c.ToMicros, other.ToMicros), c.Count+other.Count
	if c.Kind == alarm || c.Kind == alarmOver {
		c.Group, c.Topic = "", ""
		c.Detail = map[string]string{trail.DetailCode: c.Detail[trail.DetailCode], detailRule: c.Detail[detailRule]}
		return
	}
	names := c.Detail[detailClients]
	if c.Client != "" {
		names = Instance(c.Client)
	}
	if own := Instance(other.Client); strings.Count(names, ", ") < namesMax-1 && !strings.Contains(names, own) {
		names += ", " + own
	}
	detail := map[string]string{trail.DetailCode: c.Detail[trail.DetailCode], detailClients: names}
	if v := c.Detail[detailVersion]; v != "" && v == other.Detail[detailVersion] {
		detail[detailVersion] = v
	}
	c.Client, c.Detail = "", detail
}
