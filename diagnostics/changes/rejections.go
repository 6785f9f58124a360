package changes

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// WithRejections returns the changes together with one change for each event in rejected, newest first. Rejected
// requests are listed because they explain why a message never arrived. Do not pass the result to Near.
func WithRejections(all []Change, rejected []trail.Event) []Change {
	all = slices.Clone(all)
	for i := range rejected {
		c := newChange(trail.KindRefusal, &rejected[i])
		if since, err := strconv.ParseInt(c.Detail[trail.DetailSince], 10, 64); err == nil {
			c.AtMicros = since
		}
		c.Summary = c.summary(catalog.Locale{})
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(b.ToMicros, a.ToMicros) })
	return all
}
