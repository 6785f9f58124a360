// Package dashboards generates the Grafana dashboards: overview, topics, consumer groups, cluster
// and storage, and trail. The JSON files in this directory are generated from the [Board] values;
// do not edit them.
//
// Queries may use the variables $cluster, $node, $topic and $group, which are regular expressions, and
// $__rate_interval. [Query.PromQL] adds $namespace and $service. The data source and the console's URL are also variables.
// Every panel has a unit and a description that says what is normal.
// The tests in dashboards/live run every query against a real node.
package dashboards

//go:generate go run ./gen
