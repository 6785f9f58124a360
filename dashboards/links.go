package dashboards

import (
	"regexp"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// consoleURL is the base URL of all links to the console. Without the raw format, Grafana would escape it in a data link.
const consoleURL = "${console_url:raw}"

// Consoles is PromQL that returns the consoles of the selected clusters in the label url. A console's URL is the
// target label contrail_console or, without that label, the scraped address.
const Consoles = `count by (url) (label_replace(label_replace(contrail_build_info{` + selectedReleases + `,cluster=~"$cluster"}, ` +
	`"url", "http://$1", "instance", "(.+)"), "url", "$1", "contrail_console", "(.+)"))`

// consoleVariable builds the variable behind consoleURL. It is visible, because the selection may have several consoles.
func consoleVariable() cog.Builder[dashboard.VariableModel] {
	return dashboard.NewQueryVariableBuilder("console_url").Label("Console").Description("The console to which links lead.").
		Datasource(source).Query(variableQuery("query_result(" + Consoles + ")")).Regex(`/url="([^"]+)"/`).
		Sort(dashboard.VariableSortAlphabeticalAsc).Refresh(dashboard.VariableRefreshOnDashboardLoad)
}

var placeholder = regexp.MustCompile(`\{(\w+)\}`)

// consoleLink builds a link to a console path. Grafana replaces each {label} in the path with that label's value in the
// series that the user clicked.
func consoleLink(title, path string) cog.Builder[dashboard.DashboardLink] {
	url := consoleURL + placeholder.ReplaceAllString(path, "$${__field.labels.$1:percentencode}")
	return visibleLink{dashboard.NewDashboardLinkBuilder(title).Type(dashboard.DashboardLinkTypeLink).Url(url).TargetBlank(true)}
}

// visibleLink builds a link that appears above the panels. The SDK places every link in the overflow menu, and its
// builder cannot undo that.
type visibleLink struct {
	builder *dashboard.DashboardLinkBuilder
}

// Build returns the link without a placement.
func (l visibleLink) Build() (dashboard.DashboardLink, error) {
	link, err := l.builder.Build()
	link.Placement = nil
	return link, err
}
