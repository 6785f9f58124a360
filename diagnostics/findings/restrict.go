package findings

import (
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// HiddenName replaces the name of a topic or consumer group that the reader may not see.
const HiddenName = "…"

// Visibility reports which topics and consumer groups a reader may see.
type Visibility interface {
	SeesTopic(name string) bool
	SeesGroup(name string) bool
}

// Restrict returns a copy of r with only the findings and summaries of the visible topics and consumer groups.
func (r *Report) Restrict(v Visibility) *Report {
	restrict := func(all []Finding) (visible []Finding) {
		for _, f := range all {
			if f.restrict(v) {
				visible = append(visible, f)
			}
		}
		return visible
	}
	out := &Report{Active: restrict(r.Active), Ended: restrict(r.Ended), Coverage: r.Coverage,
		Groups: maps.Clone(r.Groups), Crowded: maps.Clone(r.Crowded), Sends: maps.Clone(r.Sends)}
	maps.DeleteFunc(out.Sends, func(name string, _ float64) bool { return !v.SeesTopic(name) })
	maps.DeleteFunc(out.Groups, func(name string, _ Summary) bool { return !v.SeesGroup(name) })
	maps.DeleteFunc(out.Crowded, func(name string, _ bool) bool { return !v.SeesTopic(name) })
	return out
}

// restrict reports whether f is about something visible, and removes the hidden names from it. It does not modify the
// slices and maps that f shares with the original.
func (f *Finding) restrict(v Visibility) bool {
	groups := slices.DeleteFunc(slices.Clone(f.Groups), func(name string) bool { return !v.SeesGroup(name) })
	topics := slices.DeleteFunc(slices.Clone(f.Topics), func(name string) bool { return !v.SeesTopic(name) })
	var visible bool
	switch {
	case f.Code == Undecided:
		visible = v.SeesGroup(f.Values["producer"])
	case f.Code == SharedDependency: // each of its groups also has a separate finding
		visible = len(groups) > 1
	case f.Code == NotForwarding:
		visible = len(groups)+len(topics) > 0
	case len(f.Groups) > 0:
		visible = len(groups) > 0
	default:
		visible = len(topics) > 0
	}
	if !visible {
		return false
	}
	values := RestrictValues(f.Values, v)
	if f.Code == SharedDependency {
		maps.Copy(values, catalog.Values("groups", list(groups), "count", len(groups)))
	}
	if len(groups) < len(f.Groups) {
		f.Backlog, f.Consumers = 0, nil
	} else if len(topics) == len(f.Topics) && maps.Equal(values, f.Values) {
		return true
	}
	f.Groups, f.Topics, f.Values, f.Evidence = groups, topics, values, slices.Clone(f.Evidence)
	unlink := func(s *Statement) { // any other page may have a hidden name in its path
		if len(groups) != 1 || !strings.HasPrefix(s.Page, groupPage(groups[0], "")) {
			s.Page = ""
		}
	}
	for i := range f.Evidence {
		unlink(&f.Evidence[i])
	}
	unlink(&f.Next)
	f.Localize(catalog.Locale{})
	return true
}

// RestrictValues returns a copy of a finding's Values in which the hidden names are masked.
func RestrictValues(values map[string]string, v Visibility) map[string]string {
	out := make(map[string]string, len(values))
	for key, value := range values {
		hidden := false
		switch key {
		case "topic":
			hidden = !v.SeesTopic(value)
		case "tag":
			hidden = !v.SeesTopic(values["topic"])
		case "group", string(forwarder):
			hidden = !v.SeesGroup(value)
		case "groups": // this list is abbreviated, so its names cannot all be checked
			hidden = true
		}
		if out[key] = value; hidden {
			out[key] = HiddenName
		}
	}
	return out
}
