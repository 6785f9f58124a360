package catalog

import (
	"strconv"
	"strings"
)

// ignoredAttributes lists the topic attributes of Apache RocketMQ that Contrail stores but ignores. Each has the one
// value that matches Contrail's behavior, and an explanation to show for any other value.
var ignoredAttributes = []struct{ name, matchingValue, explanation string }{
	{"cleanup.policy", "DELETE", "topics are never compacted"},
	{"queue.type", "SimpleCQ", "there is only one queue type"},
}

// IgnoredAttributes returns an explanation for each attribute of t that has no effect. It omits attributes whose value
// matches what Contrail does anyway.
func (t *Topic) IgnoredAttributes() (notes []string) {
	for _, a := range ignoredAttributes {
		if value, ok := t.Attributes[a.name]; ok && value != a.matchingValue {
			notes = append(notes, a.name+"="+value+" has no effect ("+a.explanation+")")
		}
	}
	if value, ok := t.Attributes[ReserveTime]; ok && value != "-1" && (t.KeepFor() == 0 || t.KeepFor() != t.ReserveTime()) {
		notes = append(notes, ReserveTime+"="+value+" has no effect (it counts hours; apply it with contrail topic set --keep-for)")
	}
	if value := t.Attributes[DedupBy]; value != "" && t.DedupWindow() == 0 {
		notes = append(notes, DedupBy+"="+value+" has no effect (the topic also needs --dedup-window)")
	}
	if value, ok := t.Attributes[LiteExpiration]; ok {
		if _, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err != nil {
			notes = append(notes, LiteExpiration+"="+value+" has no effect (it must be a whole number of minutes)")
		}
	}
	return notes
}
