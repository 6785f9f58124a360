package changes

import (
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// addReset adds another reset of the same topic and group to c. Tools and the console reset one queue at a time.
func (c *Change) addReset(detail map[string]string) {
	sum, ok := trail.ResetOf(&trail.Event{Kind: c.Kind, Detail: c.Detail})
	more, also := trail.ResetOf(&trail.Event{Kind: c.Kind, Detail: detail})
	if ok && also {
		sum.Add(&more)
		c.setReset(&sum)
	}
}

func (c *Change) setReset(r *trail.Reset) {
	c.Detail = r.Detail()
	c.Text = c.eventText(catalog.Locale{})
}

// markLowerBounds marks the resets' counts as lower bounds if the store omitted some of their events.
func markLowerBounds(events []*trail.Repeated, run []Change) {
	read, times := map[string]uint64{}, map[string]uint64{}
	missing := false
	for _, e := range events {
		alike := digits.ReplaceAllString(e.Text, "…")
		read[alike]++
		times[alike] = max(times[alike], e.Times)
	}
	for alike, n := range times {
		missing = missing || n > read[alike]
	}
	for i := range run {
		if r, ok := trail.ResetOf(&trail.Event{Kind: run[i].Kind, Detail: run[i].Detail}); ok && missing {
			r.AtLeast = true
			run[i].setReset(&r)
		}
	}
}
