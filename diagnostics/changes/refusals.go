package changes

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// WithRefusals puts refused requests among changes, newest first: who looks for a message that did not arrive finds
// there why. They are no changes beside which a series begins to differ.
func WithRefusals(all []Change, refused []trail.Event) []Change {
	all = slices.Clone(all)
	for i := range refused {
		c := one(trail.KindRefusal, &refused[i])
		if since, err := strconv.ParseInt(c.Detail[trail.DetailSince], 10, 64); err == nil {
			c.AtMicros = since
		}
		c.Summary = c.summary(catalog.Locale{})
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Compare(b.ToMicros, a.ToMicros) })
	return all
}
