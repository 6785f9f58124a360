package node

import (
	"cmp"
	"crypto/tls"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startGuide prepares the responses to clients on the wrong port. Call it after startTLS, and before any port opens.
func (n *node) startGuide() {
	var secured *tls.Config
	if s := n.certs.ByUse[inspect.UseClients]; s != nil {
		secured = s.ServerConfig("h2")
	}
	n.guide = wrongport.New(n.listenAddress, secured, n.log)
	n.tls = n.guide.AdmitGRPC(n.tls)
}

// listenAddress returns the address of one of this node's ports, or "" if the node has no such port.
func (n *node) listenAddress(p wrongport.Port) string {
	isBroker := n.conf.Is(config.RoleBroker)
	switch {
	case p == wrongport.NameServer && n.conf.Is(config.RoleNamesrv):
		return n.conf.NameServer.Listen
	case p == wrongport.Console && n.conf.Is(config.RoleConsole):
		return *cmp.Or(n.consoleAddr.Load(), &n.conf.Console.Listen)
	case p == wrongport.Broker && n.groups.Meta() != nil:
		return n.groups.Meta().Listen
	case p == wrongport.GRPC && isBroker:
		listen, _ := n.conf.GRPCAddresses()
		return listen
	case p == wrongport.OTLP && isBroker:
		return n.conf.OTLP.Listen
	}
	return ""
}
