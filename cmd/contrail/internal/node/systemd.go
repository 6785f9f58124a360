package node

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

const (
	systemdExtension = 30 * time.Second
	// maxLeaderless is how long a starting node waits for leaders. After that, it is probably the first of several nodes
	// that are started in turn, and waiting would hold up the others.
	maxLeaderless = 10 * time.Second
	maxRejoin     = time.Hour
)

// notifySystemd reports the process's state to systemd, if it runs as a Type=notify service.
func (n *node) notifySystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("cannot notify systemd", "state", state, "err", err)
	}
}

// extendSystemdTimeout keeps systemd from ending a start or a stop that is in progress, whatever the unit's timeouts are.
func (n *node) extendSystemdTimeout(status string) {
	n.notifySystemd(fmt.Sprintf("STATUS=%s\nEXTEND_TIMEOUT_USEC=%d", status, systemdExtension.Microseconds()))
}

// reportStarted tells systemd that the node has started. After a restart in a cluster, it first waits until this node no
// longer makes it unsafe to stop another one, because "systemctl restart" returns on this report.
func (n *node) reportStarted(ctx context.Context) {
	if os.Getenv("NOTIFY_SOCKET") != "" && n.groups.Net != nil && n.hadLog && !n.site.Standby() {
		n.awaitRejoin(ctx)
		n.notifySystemd("STATUS=")
	}
	n.notifySystemd(daemon.SdNotifyReady)
}

func (n *node) awaitRejoin(ctx context.Context) {
	start := time.Now()
	for ledAt := start; ctx.Err() == nil && !n.life.terminated(); sleep(ctx, drainInterval) {
		behind, led := n.groupBehind()
		if led {
			ledAt = time.Now()
		}
		switch {
		case time.Since(ledAt) > maxLeaderless || time.Since(start) > maxRejoin:
			n.log.Warn("reporting the start to systemd although a replica has not caught up; check `contrail cluster status` "+
				"before you stop another node", "broker", behind, "hasLeader", led)
			return
		case behind != "":
			n.extendSystemdTimeout("Serving, and waiting for the replica of " + behind + " to catch up")
		case time.Now().Before(n.life.settles.Add(inspect.ReportMaxAge)): // the other nodes learn it from the next report
			n.extendSystemdTimeout("Serving, and waiting for clients to learn that this node is back")
		default:
			return
		}
	}
}

// groupBehind returns a broker group whose replica on this node has not caught up, or "". led is false if that group has
// no leader.
func (n *node) groupBehind() (name string, led bool) {
	for _, g := range n.view.InspectNode().Groups {
		if !g.Elsewhere && !g.CaughtUp(g.Member, g.Repairing) {
			return g.Name, g.Leader != 0
		}
	}
	return "", true
}
