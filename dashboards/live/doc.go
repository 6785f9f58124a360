// Package live proves rules and dashboards on the real thing: a node with the demo's traffic, Prometheus that scrapes
// it with the configuration and the rules that are shipped, Alertmanager behind it, and a webhook that gets what
// somebody at 3 a.m. would get.
//
// The package contains only tests, which need the integration build tag and the Debian packages prometheus and
// prometheus-alertmanager (make test-deps).
package live
