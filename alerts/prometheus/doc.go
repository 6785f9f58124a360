// Package prometheus generates the Prometheus rule file, contrail.rules.yaml, from the table in
// alerts/rules. It also generates contrail.test.yaml and week.test.yaml, which check that each
// alert fires when it should and only then. Run them with `promtool test rules *.test.yaml`.
// The Helm chart's rules.yaml has the same rules, each restricted to one release.
//
// Each alert has the labels severity and alarm (the rule ID), and the annotations summary,
// description, page (a link to the console) and runbook_url. Links start with the external label
// or target label contrail_console or, without either, with the address of a reachable node.
//
// Do not edit the generated files. A test fails if they are stale.
package prometheus

//go:generate go run ./gen
