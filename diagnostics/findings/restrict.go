package findings

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// HiddenName replaces the name of a topic or consumer group that the reader may not see.
const HiddenName = "…"

// An ApplicationNamer is a Visibility whose reader may know an application by another name, because the real one comes from a
// hidden group. ApplicationName returns that name, or "" if there is none.
type ApplicationNamer interface{ ApplicationName(name string) string }

// RestrictApplication returns the name under which the reader may see an application.
func RestrictApplication(name string, v inspect.Visibility) string {
	if namer, ok := v.(ApplicationNamer); ok && name != "" {
		return cmp.Or(namer.ApplicationName(name), HiddenName)
	}
	return name
}

// Restrict returns a copy of r with only the findings and summaries of the visible topics and consumer groups.
func (r *Report) Restrict(v inspect.Visibility) *Report {
	restrict := func(all []Finding) (visible []Finding) {
		for _, f := range all {
			if f.restrict(v) {
				visible = append(visible, f)
			}
		}
		return visible
	}
	out := *r
	out.Active, out.Ended, out.Groups, out.Topics, out.Ask = restrict(r.Active), restrict(r.Ended), maps.Clone(r.Groups),
		maps.Clone(r.Topics), nil
	out.Active, out.Unused, out.Totals, out.Unrecorded = byApplication(out.Active), maps.Clone(r.Unused), nil, nil
	maps.DeleteFunc(out.Unused, func(name string, _ UnusedGroup) bool { return !v.SeesGroup(name) })
	maps.DeleteFunc(out.Groups, func(name string, _ Summary) bool { return !v.SeesGroup(name) })
	maps.DeleteFunc(out.Topics, func(name string, _ TopicSummary) bool { return !v.SeesTopic(name) })
	for name, t := range out.Topics {
		if len(t.Rejections) > 0 {
			t.Rejections = slices.Clone(t.Rejections)
			out.Topics[name] = t
		}
		for i := range t.Rejections {
			if t.Rejections[i].Denied() {
				t.Rejections[i].Reason = HiddenName
			}
		}
	}
	return &out
}

// restrict reports whether f's subject is visible, and removes the hidden names from it. It does not modify the slices
// and maps that f shares with the original.
func (f *Finding) restrict(v inspect.Visibility) bool {
	group, topic := f.Subject()
	visible := group != "" && v.SeesGroup(group) || group == "" && topic != "" && v.SeesTopic(topic)
	if !visible && (f.Code != Undecided || !v.SeesGroup(f.Values["producer"])) {
		return false
	}
	topics := slices.DeleteFunc(slices.Clone(f.Topics), func(name string) bool { return !v.SeesTopic(name) })
	if f.Code == AckedWithError && len(topics) == 0 {
		return false
	}
	if f.isAboutStep() && len(topics) < len(f.Topics) { // even the hidden step's existence must not show
		return false
	}
	if similar := f.Values["similar"]; (f.Code == TopicMissing || f.Code == TopicUnread) && !v.SeesTopic(similar) {
		f.hideSimilar()
	}
	f.Application = RestrictApplication(f.Application, v)
	values := RestrictValues(f.Values, v)
	if len(topics) == len(f.Topics) && maps.Equal(values, f.Values) {
		return true
	}
	f.Topics, f.Values, f.Evidence = topics, values, slices.Clone(f.Evidence)
	unlink := func(s *Statement) { // any other page may have a hidden name in its path
		if !strings.HasPrefix(s.Page, groupPage(group, "")) || strings.Contains(s.Page, "&topic=") {
			s.Page = ""
		}
	}
	for i := range f.Evidence {
		unlink(&f.Evidence[i])
	}
	unlink(&f.Next)
	return true
}

// RestrictValues returns a copy of a finding's Values in which the hidden names are masked.
func RestrictValues(values map[string]string, v inspect.Visibility) map[string]string {
	out := make(map[string]string, len(values))
	for key, value := range values {
		hidden := false
		switch key {
		case "topic", "changeTopic", "blockedTopic", "workTopic":
			hidden = value != "" && !v.SeesTopic(value)
		case "tag", "expression", MessageID:
			hidden = !v.SeesTopic(values["topic"])
		case "changeFrom", "changeTo":
			hidden = value != "" && !v.SeesTopic(values["changeTopic"])
		case "changeSettings":
			hidden = values["changeTopic"] != "" && !v.SeesTopic(values["changeTopic"])
		case "group", "forwarder", "deadIn":
			hidden = !v.SeesGroup(value)
		case "producer": // of checked transactions
			hidden = values["checks"] != "" && !v.SeesGroup(value)
		case "candidates":
			names := strings.Split(value, ", ")
			for i, name := range names {
				if name != "" && !v.SeesGroup(name) {
					names[i] = HiddenName
				}
			}
			value = strings.Join(names, ", ")
		case "application":
			value = RestrictApplication(value, v)
		case "reason":
			hidden = values["denied"] != ""
		case "groups": // this list is abbreviated, so its names cannot all be checked
			hidden = true
		}
		out[key] = value
		if hidden {
			out[key] = HiddenName
		}
	}
	return out
}
