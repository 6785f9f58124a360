package prometheus

import (
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/alerts/rules"
)

// Queries for the node to whose console an alert links. They are formats whose arguments are the alert's namespace,
// service, cluster and node_id.
const (
	inRelease     = `namespace=%[1]q,service=%[2]q`
	sameNode      = `contrail_leader{` + inRelease + `,cluster=%[3]q,node_id=%[4]q}`
	nodeOfCluster = `contrail_build_info{` + inRelease + `,cluster=%[3]q}`
	// Alerts about targets have no cluster label.
	nodeOfRelease = `contrail_build_info{` + inRelease + `}`
	// If no node is up, the link names one that is down, so that it works once that node is back.
	anyTarget = `up{` + inRelease + `,job='contrail'}`
)

// consoleURL returns a template for the console's base URL. It prefers the external label contrail_console, then the
// target label of that name, and then the scraped address. The target comes from the first query that has a result.
func consoleURL(queries ...string) string {
	query := `printf "` + strings.Join(queries, " or on () ") + `" $labels.namespace $labels.service $labels.cluster $labels.node_id`
	return `{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (` + query + `) }}` +
		`{{ or (first . | label "contrail_console") (first . | label "instance" | print "http://") }}{{ end }}{{ end }}`
}

// findConsoles returns templates for the base URLs of a rule's page and of its runbook.
func findConsoles(r *rules.Rule) (page, runbook string) {
	anyNode := consoleURL(nodeOfCluster, nodeOfRelease, anyTarget)
	if slices.Contains(r.Where, "node_id") {
		return consoleURL(sameNode, nodeOfCluster, nodeOfRelease, anyTarget), anyNode
	}
	return anyNode, anyNode
}

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// page converts a console path to a Prometheus template that URL-escapes the label values.
func page(path string) string {
	return placeholder.ReplaceAllString(path, `{{ $$labels.$1 | urlquery }}`)
}
