package rules

import "regexp"

// Two Helm releases have the same job, and by default the same cluster name and node IDs. They differ in the labels
// namespace and service, which the Prometheus operator attaches to every target of a ServiceMonitor. Queries are written
// without those labels, and the functions in this file add them. Where the labels do not exist, they change no result.

// PodUp is the name of a series that the Helm chart records for each pod that the release should have. It is like up,
// but is also 0 for a pod that is deleted or pending, and so has no target.
const PodUp = "pod:contrail_up:max"

// NodesUp is PromQL with a series for each node, which is 1 if the node responds to Prometheus and 0 otherwise. If a
// release records its pods, its targets are ignored: they include pods that a scale-down is removing.
const NodesUp = `(` + PodUp + ` or on (job) up{job="contrail"})`

var (
	grouping = regexp.MustCompile(`\b(by|on) \((cluster|job)\b`)
	selector = regexp.MustCompile(`\b(up|ALERTS|(?:contrail|rocketmq|process)_\w+|\w+:contrail_[\w:]+)\b(?:\{([^}]*)\})?`)
)

// PerRelease makes a query that groups or matches by cluster or job do so within each release.
func PerRelease(query string) string {
	return grouping.ReplaceAllString(query, "$1 ($2, namespace, service")
}

// Restrict adds label matchers, such as namespace="shop", to every selector of a query.
func Restrict(query, matchers string) string {
	return selector.ReplaceAllStringFunc(query, func(found string) string {
		parts := selector.FindStringSubmatch(found)
		metric, existing := parts[1], parts[2]
		if existing != "" {
			existing += ","
		}
		return metric + "{" + existing + matchers + "}"
	})
}
