package findings

import (
	"time"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// maxReportAge is the age after which a report no longer describes the present.
const maxReportAge = 4 * signals.Step

// MarkIfOutdated reports whether the analysis is too old to describe the present. If so, it marks the coverage as
// incomplete, and those of the active findings that came from signals as stale.
func (c *Coverage) MarkIfOutdated(active []Finding, now time.Time) bool {
	age := now.Sub(time.UnixMicro(c.ToMicros))
	if c.ToMicros == 0 || age <= maxReportAge {
		return false
	}
	c.Incomplete("coverage-stale", "age", age.Round(time.Second))
	for i := range active {
		active[i].Stale = active[i].Stale || active[i].DetectedMicros > 0
	}
	return true
}
