package node

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/api"
)

// id lets a command check that a console and a broker port belong to the same cluster.
func (n *node) id() inspect.NodeID {
	var born int64
	if n.groups.Started.Load() {
		born = n.groups.Meta().Svc.Shard().Born()
	}
	return inspect.NodeID(fmt.Sprintf("%s/%x", processID, born))
}

var processID = rand.Text()

// locateConsole implements remoting.Options.Console.
func (n *node) locateConsole() inspect.Console {
	return inspect.Console{Listen: *cmp.Or(n.consoleAddr.Load(), new("")), Node: n.id(),
		HTTPS: n.certs.ByUse[inspect.UseConsole] != nil, HTTPSOnly: n.conf.Console.TLS == config.TLSEnforcing}
}

// identified adds the node's ID to the responses of h.
func (n *node) identified(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.NodeHeader, string(n.id()))
		h.ServeHTTP(w, r)
	})
}
