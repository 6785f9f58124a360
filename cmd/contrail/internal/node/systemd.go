package node

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

const systemdExtension = 30 * time.Second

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
		n.member.AwaitRejoin(ctx, func(status string) bool {
			n.extendSystemdTimeout(status)
			return !n.terminated()
		})
		n.notifySystemd("STATUS=")
	}
	n.notifySystemd(daemon.SdNotifyReady)
}
