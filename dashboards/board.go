package dashboards

import "github.com/contrailmq/contrail/alerts/rules"

// Board is one dashboard.
type Board struct {
	File, UID, Title, About string
	Vars                    []Var
	Rows                    []Row
}

// Row is a titled group of panels.
type Row struct {
	Title  string
	Panels []Panel
}

// Panel is one graph or stat. About is its description, which must state the normal values.
type Panel struct {
	Title, About string
	Unit         string
	Number       bool // show the latest value as a stat instead of a graph
	Queries      []Query
	Bad          float64 // values at or above this threshold are shown in red; 0 for none
	Page         string  // optional console path, in which {label} stands for a label's value
}

// Query is a PromQL expression and its legend format.
type Query struct{ Expr, Legend string }

// selectedReleases matches the Helm releases that the user has selected. By default it also matches series without
// these labels.
const selectedReleases = `namespace=~"$namespace",service=~"$service"`

// PromQL returns the query that Grafana runs, which reads the selected releases and keeps them apart.
func (q Query) PromQL() string { return rules.Restrict(rules.PerRelease(q.Expr), selectedReleases) }

// Var is a dashboard variable that takes the values of a label.
type Var struct {
	Name, Title string
	Series      string // selector for series that have the label
	Label       string
}

// Dashboard variables.
var (
	// These two read up, so that they also offer a release whose nodes are all down.
	namespaces = Var{"namespace", "Namespace", `up{job="contrail"}`, "namespace"}
	releases   = Var{"service", "Release", `up{job="contrail",namespace=~"$namespace"}`, "service"}

	clusters = Var{"cluster", "Cluster", `contrail_leader{` + selectedReleases + `}`, "cluster"}
	nodes    = Var{"node", "Node", `contrail_leader{` + selectedReleases + `,cluster=~"$cluster"}`, "node_id"}
	topics   = Var{"topic", "Topic", `rocketmq_messages_in_total{` + selectedReleases + `,cluster=~"$cluster",is_system="false",topic!~"%.*"}`,
		"topic"}
	groups = Var{"group", "Consumer group", `contrail_group_members{` + selectedReleases + `,cluster=~"$cluster"}`, "consumer_group"}
)

// All returns all dashboards.
func All() []Board { return []Board{overview, topicBoard, groupBoard, clusterBoard, trailBoard} }

// one returns a list with a single query.
func one(expr, legend string) []Query { return []Query{{expr, legend}} }
