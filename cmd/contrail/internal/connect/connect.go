// Package connect decides which cluster a command works on, and how it authenticates there (ADR 28).
//
// The settings come from flags, the environment and a named context. A command declares the port that it uses with
// [Broker] or [Console], or lets [Cluster] choose by the credentials. Before it runs, it gets the address of that port, which
// is discovered if the user gave only the other one.
// A command also declares the shared flags that it does not use, so that none is ignored silently. The package
// starts no goroutines.
package connect

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// The names of the flags that Define adds.
var (
	clusterFlags    = []string{"broker", "server", "context"}
	credentialFlags = []string{"access-key", "secret-file", "token-file", "tls", "ca-file", "tls-server-name"}
	Flags           = slices.Concat(clusterFlags, credentialFlags)
)

// Define adds the flags to the root command. Its subcommands are local unless they declare a port.
func Define(root *cobra.Command) {
	f := root.PersistentFlags()
	f.String("broker", "", "address of any node's broker port (default $"+brokerEnv+", or "+defaultBroker+")")
	f.String("server", "", "URL of any node's console; either this or --broker is enough (default $"+serverEnv+", or the console of the node at "+defaultBroker+")")
	f.String("context", "", "saved context to use (default $"+contextEnv+", or the current context)")
	f.String("access-key", "", "user name, for a cluster with access control (default $"+accessKeyEnv+")")
	f.String("secret-file", "", "file that holds the user's secret (default: the secret in $"+secretKeyEnv+")")
	f.String("token-file", "", "file that holds an API token (default: the token in $"+tokenEnv+")")
	f.Bool("tls", false, "connect to brokers with TLS; their certificates are verified only with --ca-file")
	f.String("ca-file", "", "PEM file of the CAs that verify brokers and the console; implies --tls (default $"+caFileEnv+")")
	f.String("tls-server-name", "",
		"with --ca-file, the name to expect in certificates instead of the dialed host (default $"+serverNameEnv+")")
	Local(root)
	hideUnused(root)
}

// Keys of a command's annotations.
const (
	portKey    = "port"
	offlineKey = "may work offline"
	helpKey    = "help only"
)

// The results of PortOf.
const (
	NoPort      = "none"
	BrokerPort  = "broker"
	ConsolePort = "console"
	savesFlags  = "saved" // the flags are the command's input
)

// PortOf returns the port that a command or its nearest parent has declared.
func PortOf(c *cobra.Command) string {
	for c.Annotations[portKey] == "" && c.HasParent() {
		c = c.Parent()
	}
	return c.Annotations[portKey]
}

func annotate(c *cobra.Command, key, value string) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[key] = value
}

// declare makes prepare run before c and its subcommands. Cobra runs only the hook that is nearest to a command.
func declare(c *cobra.Command, port string, prepare func(*cobra.Command) error) {
	annotate(c, portKey, port)
	c.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkUnused(cmd); err != nil {
			return err
		}
		if prepare == nil || cmd.Annotations[helpKey] != "" {
			return nil
		}
		return prepare(cmd)
	}
}

// Local declares that c and its subcommands connect to no cluster. They read neither the environment nor a context, so
// that incomplete credentials there cannot stop a node from starting.
func Local(c *cobra.Command) { declare(c, NoPort, nil) }

// Broker declares that c and its subcommands use the broker port, whose address is stored in addr before they run. With
// an API token, they fail.
func Broker(c *cobra.Command, addr *string) {
	declare(c, BrokerPort, func(cmd *cobra.Command) error {
		cluster, err := chooseTransport(cmd)
		if err != nil {
			return err
		}
		*addr, err = cluster.BrokerAddr()
		return err
	})
}

// Cluster declares that c and its subcommands use the broker port if their credentials allow that, and otherwise the console.
// The choice is stored in cluster before they run. If one has a --name-server flag and that is set, cluster stays nil.
func Cluster(c *cobra.Command, cluster *transport.Cluster) {
	declare(c, BrokerPort, func(cmd *cobra.Command) (err error) {
		*cluster, err = chooseTransport(cmd)
		return err
	})
}

// chooseTransport decides how a command reaches its cluster. It does so before the command's first request, so that a
// permitted command causes no denial.
func chooseTransport(cmd *cobra.Command) (transport.Cluster, error) {
	ctx := cmd.Context()
	s, err := open(cmd)
	if err != nil {
		return nil, err
	}
	if f := cmd.Flags().Lookup("name-server"); f != nil && f.Value.String() != "" {
		if s.origin == "" {
			cmd.PrintErrln("warning: --name-server is used instead of --broker and --server")
		}
		return nil, nil
	}
	needsCluster := cmd.Annotations[offlineKey] == ""
	if needsCluster {
		server, session, err := consoleForToken(ctx, s)
		if err != nil {
			return nil, err
		}
		if server != "" {
			return transport.Console(cmd, server, session.Restricted), nil
		}
	}
	addr := s.Broker
	if addr != "" {
		NoEffect(cmd, "on the broker port, which needs --access-key", "token-file")
	} else if addr, err = findBroker(ctx, s.Server); err != nil {
		return nil, err
	}
	if hasSecret := admin.CurrentIdentity.Load().As != nil; !hasSecret || !needsCluster {
		return transport.BrokerPort(ctx, addr), nil
	}
	node, err := consoleOf(addr)
	// A wrong secret must not count twice toward a lockout. The command's own request reports any other rejection.
	if err != nil && (responseCode(err) == 0 || badCredentials(err)) {
		return nil, fmt.Errorf("--broker %s: %w", addr, err)
	}
	if node.TeamUser == nil || !*node.TeamUser {
		return transport.BrokerPort(ctx, addr), nil
	}
	return transport.TeamUser(cmd, addr, func() (string, error) { return s.consoleBeside(ctx, node.Node) }), nil
}

// MayWorkOffline declares that c needs no cluster for some arguments, so an API token must not stop it before it runs.
func MayWorkOffline(c *cobra.Command) { annotate(c, offlineKey, "true") }

// Console declares that c and its subcommands use the console, whose URL is stored in url before they run.
func Console(c *cobra.Command, url *string) {
	declare(c, ConsolePort, func(cmd *cobra.Command) error {
		s, err := open(cmd)
		if err != nil {
			return err
		}
		if s.Server != "" && s.CAFile == "" {
			NoEffect(cmd, "on the console, which uses TLS if --server starts with https://", "tls")
		}
		*url, err = s.console(cmd.Context())
		return err
	})
}

// HelpOnly declares that c itself only prints its help, which must work while the cluster is unreachable.
func HelpOnly(c *cobra.Command) { annotate(c, helpKey, "true") }

// originKey is the key of the annotation that says where the value of an address flag came from, if not from the flag.
const originKey = "origin"

// open resolves a command's settings, and makes all later requests of this process use its credentials and TLS setting.
func open(cmd *cobra.Command) (resolved, error) {
	s, err := resolve(cmd.Flags())
	if err != nil {
		return s, err
	}
	as, err := s.identity()
	if err != nil {
		return s, err
	}
	admin.CurrentIdentity.Store(as)
	for name, value := range map[string]string{"broker": s.Broker, "server": s.Server} { // for WithNextStep
		_ = cmd.Flags().Lookup(name).Value.Set(value) // a string flag accepts any value
		_ = cmd.Flags().SetAnnotation(name, originKey, []string{s.origin})
	}
	return s, nil
}
