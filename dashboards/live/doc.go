// Package live tests the alert rules and dashboards end to end. It runs a node with demo traffic,
// Prometheus and Alertmanager with the shipped configuration, and a webhook that receives the
// notifications. With the exhaustive tag as well, it runs Prometheus with the rules of several Helm releases, and needs Helm.
//
// The package contains only tests, which need the integration build tag and the Debian packages
// prometheus and prometheus-alertmanager (make test-deps).
package live
