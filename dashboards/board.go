package dashboards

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

// Var is a dashboard variable that takes the values of a label.
type Var struct {
	Name, Title string
	Series      string // selector for series that have the label
	Label       string
}

// Dashboard variables.
var (
	clusters = Var{"cluster", "Cluster", `contrail_leader`, "cluster"}
	nodes    = Var{"node", "Node", `contrail_leader{cluster=~"$cluster"}`, "node_id"}
	topics   = Var{"topic", "Topic", `rocketmq_messages_in_total{cluster=~"$cluster",is_system="false",topic!~"%.*"}`,
		"topic"}
	groups = Var{"group", "Consumer group", `contrail_group_members{cluster=~"$cluster"}`, "consumer_group"}
)

// All returns all dashboards.
func All() []Board { return []Board{overview, topicBoard, groupBoard, clusterBoard, trailBoard} }

// one returns a list with a single query.
func one(expr, legend string) []Query { return []Query{{expr, legend}} }
