package catalog

import (
	"strconv"
	"strings"
)

// ignoredAttributes are the topic attributes of Apache RocketMQ that are stored but not acted on, with the value that
// matches our behavior and what happens instead.
var ignoredAttributes = []struct{ name, harmless, instead string }{
	{"cleanup.policy", "DELETE", "topics are never compacted"},
	{"queue.type", "SimpleCQ", "there is one kind of queue"},
	{"reserve.time", "-1", "log.keepFor applies to all topics"},
}

// IgnoredAttributes returns a sentence for each attribute of t that has no effect.
func (t *Topic) IgnoredAttributes() (notes []string) {
	for _, a := range ignoredAttributes {
		if value, ok := t.Attributes[a.name]; ok && value != a.harmless {
			notes = append(notes, a.name+"="+value+" has no effect ("+a.instead+")")
		}
	}
	if value, ok := t.Attributes[LiteExpiration]; ok {
		if _, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err != nil {
			notes = append(notes, LiteExpiration+"="+value+" has no effect (it must be a whole number of minutes)")
		}
	}
	return notes
}
