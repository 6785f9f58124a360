package inspect

import (
	"time"
)

// LagOf returns the total backlog of all non-system groups.
func LagOf(groups []Group) (lag int64) {
	for i := range groups {
		if !groups[i].System {
			lag += groups[i].LagMessages
		}
	}
	return lag
}

// Nodes exchange reports every ReportInterval. One that is older than ReportMaxAge is out of date.
const (
	ReportInterval = time.Second
	ReportMaxAge   = 3 * ReportInterval
)
