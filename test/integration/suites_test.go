//go:build integration || exhaustive

package integration

import (
	"strconv"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// A remotingClient returns the command line that runs one scenario of a remoting client's suite.
type remotingClient func(t *testing.T, nameServer, scenario, prefix string) []string

func javaRemoting(t *testing.T, version string) remotingClient {
	java := harness.Java(t, "java", version)
	return func(t *testing.T, nameServer, scenario, prefix string) []string {
		return java.Command(t, "contrail.Suite", nameServer, scenario, prefix)
	}
}

// runRemotingSuite runs a client's scenarios in parallel on one node, each with its own topics and groups. It also
// checks that the client's offsets survive when a node is ended with stop and started again.
func runRemotingSuite(t *testing.T, client remotingClient, stop func(*harness.Process), extraScenarios ...string) {
	t.Parallel()
	p := harness.Start(t, harness.Options{Extra: harness.FastTransactions})
	for _, scenario := range append(extraScenarios, "all", "consumers", "delays", "transactions") {
		t.Run(scenario, func(t *testing.T) {
			t.Parallel()
			harness.RunClient(t, client(t, p.NameServer, scenario, scenario+"-")...)
		})
	}
	t.Run("restart", func(t *testing.T) {
		t.Parallel()
		p := harness.Start(t, harness.Options{})
		harness.RunClient(t, client(t, p.NameServer, "first-half", "t-")...)
		stop(p)
		p.Run()
		harness.RunClient(t, client(t, p.NameServer, "second-half", "t-")...)
	})
}

// runAdminSuite uses the Java admin client and mqadmin beside running consumers. It needs a node of its own, because
// it lists and changes everything on the node.
func runAdminSuite(t *testing.T, client remotingClient) {
	t.Parallel()
	harness.RunClient(t, client(t, harness.Start(t, harness.Options{}).NameServer, "admin", "t-")...)
}

// runJavaGRPCSuite runs the suite of the Java gRPC client against p, with topics and groups named by prefix.
func runJavaGRPCSuite(t *testing.T, java harness.JavaProject, p *harness.Process, prefix string, tls bool) {
	harness.CreateGRPCResources(t, p.Broker, prefix)
	harness.RunClient(t,
		java.Command(t, "contrail.GrpcSuite", p.GRPC, p.NameServer, prefix, strconv.FormatBool(tls))...)
}

// createLiteResources creates a topic of type LITE and a consumer group that is bound to it.
func createLiteResources(t *testing.T, broker, prefix string) {
	t.Helper()
	harness.Contrail(t, "topic", "create", prefix+"lite", "--type", "lite", "--lite-expires", "1h", "--broker", broker)
	harness.Contrail(t, "group", "create", prefix+"g-lite", "--ordered", "--lite-topic", prefix+"lite",
		"--max-retries", "3", "--backoff", "1s", "--broker", broker)
}
