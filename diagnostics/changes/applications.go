package changes

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// This file tells what consumers did in terms of their applications. Each instance joins and leaves all groups of its
// application, so one deployment is hundreds of events.

// rolloutPause is the longest pause between the starts and stops of one rollout.
const rolloutPause = 80 * time.Second

// DetailApplication is the key of the application's name in the details of a change that sums up several of its events.
const DetailApplication = "application"

// mergeByApplication combines the changes of each application's consumers. all and the result are ordered oldest first.
func mergeByApplication(all []Change, apps *applications.Directory) (out []Change) {
	turnover, restarts := map[string][]Change{}, map[[2]string]int{} // by application, and also by instance
	for _, c := range all {
		app := apps.OfGroup(c.Group)
		switch {
		case app == nil:
			out = append(out, c)
		case c.Kind == Restarts:
			key := [2]string{app.Name, c.Client}
			if i, ok := restarts[key]; ok && c.AtMicros <= out[i].ToMicros {
				out[i].ToMicros, out[i].Count, out[i].Group = max(out[i].ToMicros, c.ToMicros), max(out[i].Count, c.Count), ""
				out[i].Detail = map[string]string{trail.DetailCode: c.Detail[trail.DetailCode], DetailApplication: app.Name}
				continue
			}
			restarts[key], out = len(out), append(out, c)
		case (c.Kind == Joined || c.Kind == Left) && c.EveryMicros == 0:
			turnover[app.Name] = append(turnover[app.Name], c)
		default:
			out = append(out, c)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(turnover)) {
		for _, run := range runsOf(turnover[name]) {
			out = append(out, foldRun(name, run)...)
		}
	}
	slices.SortStableFunc(out, func(a, b Change) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	return out
}

// runsOf splits an application's arrivals and departures at each pause. It also splits where a consumer leaves that arrived in the
// same run, so that a rollout does not hide the crash or the rollback that follows it.
func runsOf(all []Change) (runs [][]Change) {
	var last int64
	arrived := map[[2]string]bool{}
	for _, c := range all {
		member := [2]string{c.Group, c.Client}
		if len(runs) == 0 || c.AtMicros-last > rolloutPause.Microseconds() || c.Kind == Left && arrived[member] {
			runs = append(runs, nil)
			clear(arrived)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], c)
		last, arrived[member] = max(last, c.ToMicros), c.Kind == Joined
	}
	return runs
}

// foldRun returns the changes that describe a run. A rollout replaces the consumers of a group, so a group that only gains or
// only loses some is not part of it.
func foldRun(application string, run []Change) (out []Change) {
	did := map[[2]string]bool{} // by kind and group
	for _, c := range run {
		did[[2]string{c.Kind, c.Group}] = true
	}
	byKind := map[string][]Change{}
	for _, c := range run {
		kind := c.Kind
		if did[[2]string{Joined, c.Group}] && did[[2]string{Left, c.Group}] {
			kind = Rollout
		}
		byKind[kind] = append(byKind[kind], c)
	}
	for _, kind := range []string{Rollout, Joined, Left} {
		some := byKind[kind]
		severalGroups := slices.ContainsFunc(some, func(c Change) bool { return c.Group != some[0].Group })
		if severalGroups || kind == Rollout && len(some) > 0 {
			some = []Change{sumUp(kind, application, some)}
		}
		out = append(out, some...)
	}
	return out
}

// sumUp returns one change of the given kind for some of an application's arrivals and departures. It counts hosts, because a
// process can have several client IDs.
func sumUp(kind, application string, parts []Change) Change {
	c := Change{AtMicros: parts[0].AtMicros, Kind: kind, Node: parts[0].Node,
		Detail: map[string]string{trail.DetailCode: "application-" + kind, DetailApplication: application}}
	hosts, groups := map[string]map[string]bool{Joined: {}, Left: {}}, map[string]bool{}
	for _, part := range parts {
		c.ToMicros, groups[part.Group], hosts[part.Kind][Instance(part.Client)] = max(c.ToMicros, part.ToMicros), true, true
		if others := part.Detail[detailOthers]; others != "" && c.Detail[detailOthers] == "" {
			c.Detail[detailVersion], c.Detail[detailOthers] = part.Detail[detailVersion], others
		}
	}
	if len(groups) == 1 {
		c.Group = parts[0].Group
	}
	c.Count = uint64(max(len(hosts[Joined]), len(hosts[Left])))
	c.Detail[Joined], c.Detail[Left] = strconv.Itoa(len(hosts[Joined])), strconv.Itoa(len(hosts[Left]))
	c.Detail["groups"] = strconv.Itoa(len(groups))
	c.Text = c.eventText(catalog.Locale{})
	return c
}

// isOfApplication reports whether sumUp has made the change.
func (c *Change) isOfApplication() bool { return c.Detail[trail.DetailCode] == "application-"+c.Kind }
