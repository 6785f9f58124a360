package node

import (
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// needsFindings reports whether this node shows findings in its console or may need them for alerts. Any node
// can become the alert coordinator, so each must build its baselines in advance.
func (n *node) needsFindings() bool {
	return n.conf.Is(config.RoleConsole) || n.conf.Alerts.Enabled
}

// diagnoser returns the source of the findings in notifications. They are the same as on a consumer group's page.
func (n *node) diagnoser() notify.Diagnoser {
	broker := &freshBroker{consoleBroker: n.consoleBroker()}
	return func(group string) ([]findings.Finding, findings.Coverage) {
		report := n.diagnosis.report.Load()
		if report == nil {
			report = findings.NewAnalyzer().Report()
		}
		var groups []inspect.Group
		if group != "" {
			if g, ok := broker.InspectGroup(group); ok {
				groups = append(groups, g)
			}
		}
		now := time.Now()
		active, coverage := report.Current(groups, now.UnixMicro()), report.Coverage
		coverage.MarkIfOutdated(active, now)
		if group == "" || !coverage.Complete {
			return active, coverage
		}
		// Findings are confirmed against the consumer group's current state. If this node lacks some of that state,
		// findings may be missing, so mark the coverage as incomplete.
		if remote := n.remoteGroupNames(); len(remote) > 0 {
			coverage.Incomplete("coverage-no-replica", "brokers", strings.Join(remote, ", "))
		} else if len(groups) == 0 {
			coverage.Incomplete("coverage-no-group")
		}
		return active, coverage
	}
}
