package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/ui/api"
)

// A discovered address can lead to another cluster: a node may advertise 127.0.0.1, or be reached through a tunnel. So
// each one is used only after the node there has been compared with the one that the user named.

// ErrOtherCluster reports that a discovered address does not lead to the cluster that the user named.
var ErrOtherCluster = errors.New("that address does not lead to the same cluster from here")

// ErrPlaintext reports that a discovered port on another machine would be used with less protection than the user may expect.
var ErrPlaintext = errors.New("the connection would have no verified TLS, so someone on the network could intercept it")

// console returns the URL of the console.
func (s *resolved) console(ctx context.Context) (string, error) {
	switch {
	case s.origin == defaultOrigin:
		return findDefaultConsole(ctx, s.Broker, defaultServer), nil
	case s.Server != "":
		return s.Server, nil
	}
	return findConsole(ctx, s.Broker)
}

// probeTimeout is short, because a command can do without the port that it probes.
const probeTimeout = 2 * time.Second

// probeBroker is like consoleOf for a port on this machine that the user has not named. The request is unsigned, so it
// cannot count toward a lockout.
func probeBroker(addr string) (inspect.Console, error) {
	client := admin.BrokerAt(addr, probeTimeout)
	client.As = nil
	return consoleThrough(client)
}

// findDefaultConsole returns usual, the console's default URL, unless no console is there and the node at the default broker
// port has its console elsewhere. That is so if an application has the default port, as beside "contrail dev".
func findDefaultConsole(ctx context.Context, broker, usual string) string {
	c, err := probeBroker(broker)
	if err != nil || c.Listen == "" || strings.HasSuffix(c.Listen, ":"+defaultServerPort) || isConsole(ctx, usual) {
		return usual
	}
	// A proxy or a port mapping may serve this node's console on the default port, and hide the port that it reports.
	found, err := checkConsole(ctx, broker, c)
	if err != nil {
		return usual
	}
	return found
}

// isConsole reports whether a node's console responds at a URL. It sends no credentials.
func isConsole(ctx context.Context, server string) bool {
	u, err := url.Parse(server)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, id, err := apiclient.Probe(ctx, *u)
	return err == nil && id != ""
}

// consoleForToken returns the console and its session if the command has to use them, because it has only an API token.
// It returns no console if the cluster needs no credentials, so that a token in the environment changes nothing there.
func consoleForToken(ctx context.Context, s resolved) (server string, session api.Session, err error) {
	if as := admin.CurrentIdentity.Load(); as.Token == "" || as.As != nil {
		return "", session, nil
	}
	// The console comes first if the user has named it, because the broker port may be out of reach.
	consoleNamed := s.Server != "" && s.origin != defaultOrigin
	if !consoleNamed && admitsAnyone(s.Broker) {
		return "", session, nil
	}
	if server, err = s.console(ctx); err != nil {
		return "", session, err
	}
	err = (&apiclient.Console{Server: server}).GetJSON(ctx, sessionPath, nil, &session)
	switch {
	case err == nil && session.Needed:
		return server, session, nil
	case err != nil && consoleNamed && s.Broker != "" && admitsAnyone(s.Broker):
		err = nil
	}
	return "", session, err
}

// admitsAnyone reports whether a broker port serves unsigned requests.
func admitsAnyone(broker string) bool {
	c, err := consoleOf(broker)
	return err == nil && !c.SignIn
}

// responseCode returns the code with which a broker has rejected a request, or 0 for any other error.
func responseCode(err error) int {
	if r, ok := errors.AsType[*admin.BrokerError](err); ok {
		return r.Code
	}
	return 0
}

// findBroker returns the address of a broker port of the cluster whose console is at server.
func findBroker(ctx context.Context, server string) (string, error) {
	console := apiclient.Console{Server: server}
	named, teamUser, err := describeCluster(ctx, &console)
	addr := brokerOf(&named)
	if err == nil && (addr == "" || named.Health == nil && !teamUser) {
		err = errors.New("the node is starting; try again, or pass --broker")
	}
	if err != nil {
		return "", fmt.Errorf("this command uses the broker port, but cannot find it through --server: %w", err)
	}
	if mapped := mappedBroker(server, addr, &named); mapped != "" && isNode(mapped, console.Node) {
		return mapped, nil
	}
	if strings.HasPrefix(strings.ToLower(server), "https:") && admin.CurrentIdentity.Load().TLS == nil &&
		!apiclient.IsLoopback(&url.URL{Host: addr}) {
		return "", fmt.Errorf("this command uses the broker port %s: %w; pass --tls, or --broker %s to allow that", addr,
			ErrPlaintext, addr)
	}
	if teamUser {
		err = checkNodeID(addr, console.Node)
	} else {
		err = checkCluster(addr, &named)
	}
	if err != nil && responseCode(err) == 0 {
		return "", fmt.Errorf("this command uses the broker port, which --server reports at %s: %w; pass --broker", addr, err)
	}
	return addr, err
}

// describeCluster returns as much of the cluster's description as the user may read.
func describeCluster(ctx context.Context, console *apiclient.Console) (c inspect.Cluster, teamUser bool, err error) {
	if admin.CurrentIdentity.Load().HasCredentials() {
		var session api.Session
		if err := console.GetJSON(ctx, sessionPath, nil, &session); err != nil {
			return c, false, err
		}
		teamUser = session.Restricted
	}
	if !teamUser {
		err = console.GetJSON(ctx, clusterPath, nil, &c)
		return c, false, err
	}
	var n inspect.Node
	err = console.GetJSON(ctx, nodePath, nil, &n)
	if len(n.Groups) > 0 {
		c = inspect.Cluster{Node: n.Groups[0].Member, Groups: n.Groups}
	}
	return c, true, err
}

// mappedBroker returns the port of addr on this machine, if a single node's console was reached there and addr is
// elsewhere. A container reports its own address, which the host may be unable to dial.
func mappedBroker(server, addr string, c *inspect.Cluster) string {
	u, err := url.Parse(server)
	single := len(c.Nodes) == 0 && len(c.Groups) == 1 && len(c.Groups[0].Members) == 1
	if err != nil || !single || !apiclient.IsLoopback(u) || apiclient.IsLoopback(&url.URL{Host: addr}) {
		return ""
	}
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(u.Hostname(), port)
}

// isNode reports whether the broker port at addr belongs to the cluster of the node with this ID.
func isNode(addr string, id inspect.NodeID) bool {
	c, err := probeBroker(addr)
	return err == nil && c.Node.SameCluster(id)
}

// clusterPath describes the cluster to a user with the Get permission on it.
const clusterPath = "/api/v1/cluster"

const sessionPath = "/api/v1/session"

// nodePath describes a node and its broker groups. Unlike the cluster's description, it is open to team users.
const nodePath = "/api/v1/node"

// checkCluster returns an error unless the broker port at addr belongs to the named cluster.
func checkCluster(addr string, named *inspect.Cluster) error {
	var found inspect.Cluster
	b, err := admin.Do(addr, wire.BrokerClusterInfo, nil)
	if err == nil {
		err = json.Unmarshal(b, &found)
	}
	if err == nil && !sameCluster(named, &found) {
		return ErrOtherCluster
	}
	return err
}

// checkNodeID is like checkCluster for the ID that a console has sent, and needs no permission.
func checkNodeID(addr string, id inspect.NodeID) error {
	c, err := consoleOf(addr)
	if err == nil && !c.Node.SameCluster(id) {
		return ErrOtherCluster
	}
	return err
}

func consoleOf(broker string) (inspect.Console, error) {
	return consoleThrough(admin.BrokerAt(broker, admin.DefaultTimeout))
}

func consoleThrough(client rpc.Client) (c inspect.Console, err error) {
	b, err := admin.DoWith(client, wire.NodeConsole, nil)
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	return c, err
}

// brokerOf returns a broker address of the node that described c, or of another node if it has none.
func brokerOf(c *inspect.Cluster) (addr string) {
	for _, g := range c.Groups {
		for _, m := range g.Members {
			if m.ID == c.Node && m.Addr != "" {
				return m.Addr
			}
			addr = cmp.Or(addr, m.Addr)
		}
	}
	return addr
}

// sameCluster reports whether two descriptions share a node that started in the same millisecond.
func sameCluster(a, b *inspect.Cluster) bool {
	return b.Health != nil && slices.ContainsFunc(a.Health.Nodes, func(x inspect.NodeHealth) bool {
		return x.Status != nil && slices.ContainsFunc(b.Health.Nodes, func(y inspect.NodeHealth) bool {
			return y.Status != nil && x.ID == y.ID && x.Status.StartedAt == y.Status.StartedAt
		})
	})
}

// findConsole returns the URL of the console of the node at broker.
func findConsole(ctx context.Context, broker string) (found string, err error) {
	c, err := consoleOf(broker)
	switch code := responseCode(err); {
	case err == nil:
		found, err = checkConsole(ctx, broker, c)
	case code == service.CodeNotSupported, code == service.CodeNoPermission && !badCredentials(err):
		err = fmt.Errorf("%w; pass --server", err)
	}
	if err != nil {
		return "", fmt.Errorf("this command uses the console, but cannot find it through --broker %s: %w", broker, err)
	}
	return found, nil
}

// badCredentials reports whether a request for the console failed because the user could not be authenticated.
func badCredentials(err error) bool {
	r, ok := errors.AsType[*admin.BrokerError](err)
	return ok && r.Reason == inspect.ReasonCredentials
}

// checkConsole returns the URL of the console that the node at broker has described. It keeps the host that the user
// named, so that a response cannot direct credentials to another machine.
func checkConsole(ctx context.Context, broker string, c inspect.Console) (string, error) {
	host, _, _ := net.SplitHostPort(broker) // the request has succeeded, so broker is valid
	_, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return "", errors.New("the node has no console role, or is starting; pass --server, or another node's broker port")
	}
	as := admin.CurrentIdentity.Load()
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(cmp.Or(host, "localhost"), port)}
	if c.HTTPSOnly || c.HTTPS && (as.TLS != nil || as.HasCredentials()) {
		u.Scheme = "https"
	}
	if u.Scheme == "http" && as.HasCredentials() && !apiclient.IsLoopback(&u) {
		return "", fmt.Errorf("%w; to allow that, pass --server %s", ErrPlaintext, &u)
	}
	found, id, err := apiclient.Probe(ctx, u)
	if err == nil && !c.Node.SameCluster(id) {
		err = fmt.Errorf("%s: %w", found, ErrOtherCluster)
	}
	if err != nil {
		return "", fmt.Errorf("it listens on %s of that machine: %w; pass --server", c.Listen, err)
	}
	return found, nil
}

// consoleBeside returns the URL of the console, after it has checked that it belongs to the cluster of a node.
func (s *resolved) consoleBeside(ctx context.Context, node inspect.NodeID) (string, error) {
	server, err := s.console(ctx)
	if err != nil {
		return "", err
	}
	console := apiclient.Console{Server: server}
	if _, err := console.Get(ctx, sessionPath, nil); err != nil {
		return "", err
	}
	if !node.SameCluster(console.Node) {
		return "", fmt.Errorf("%s: %w", server, ErrOtherCluster)
	}
	return server, nil
}
