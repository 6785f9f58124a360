package dashboards

import (
	"strconv"

	"github.com/contrailmq/contrail/alerts/rules"
)

// limit is the threshold of an alert rule. Dashboards use the same thresholds as the alerts.
type limit float64

var late = limitOf("group-late") // seconds

func limitOf(rule string) limit {
	r, ok := rules.Find(rule)
	if !ok {
		panic("unknown alert rule " + rule)
	}
	return limit(r.Threshold)
}

func (l limit) minutes() string { return strconv.FormatFloat(float64(l)/60, 'f', -1, 64) + " minutes" }

func (l limit) millis() string { return strconv.FormatFloat(float64(l)*1000, 'f', -1, 64) }
