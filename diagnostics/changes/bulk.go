package changes

import (
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// minBulk is the number of topics or groups from which their creation is one change.
const minBulk = 10

// bulkCodes maps the code of a creation to that of many.
var bulkCodes = map[string]string{"topic-created": "topics-created", "group-created": "groups-created"}

// mergeBulk combines the topics, and likewise the groups, that one user creates in quick succession, as an import does. all is
// ordered oldest first, and so is the result.
func mergeBulk(all []Change) (out []Change) {
	open := map[[2]string]*[]int{} // the indexes of the latest series, by code and user
	seriesOf := make([]*[]int, len(all))
	for i, c := range all {
		key := [2]string{c.Detail[trail.DetailCode], c.Detail["by"]}
		if bulkCodes[key[0]] == "" {
			continue
		}
		if s := open[key]; s == nil || c.AtMicros-all[(*s)[len(*s)-1]].AtMicros > joinWindow.Microseconds() {
			open[key] = new([]int)
		}
		*open[key], seriesOf[i] = append(*open[key], i), open[key]
	}
	for i, c := range all {
		switch s := seriesOf[i]; {
		case s == nil || len(*s) < minBulk:
			out = append(out, c)
		case (*s)[0] == i:
			c.ToMicros, c.Count, c.Topic, c.Group = all[(*s)[len(*s)-1]].ToMicros, uint64(len(*s)), "", ""
			c.Detail = map[string]string{trail.DetailCode: bulkCodes[c.Detail[trail.DetailCode]], "by": c.Detail["by"], "created": strconv.Itoa(len(*s))}
			c.Text = c.eventText(catalog.Locale{})
			out = append(out, c)
		}
	}
	return out
}
