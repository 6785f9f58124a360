//go:build exhaustive

package integration

import (
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

func TestJavaClient498(t *testing.T) {
	runRemotingSuite(t, javaRemoting(t, "4.9.8"), (*harness.Process).Kill, "pop")
}

func TestJavaAdminTools498(t *testing.T) { runAdminSuite(t, javaRemoting(t, "4.9.8")) }

func TestJavaClient551(t *testing.T) {
	runRemotingSuite(t, javaRemoting(t, "5.5.1"), (*harness.Process).Kill, "pop")
}

func TestJavaAdminTools551(t *testing.T) { runAdminSuite(t, javaRemoting(t, "5.5.1")) }

func TestJavaGRPCClient522(t *testing.T) {
	java, lite := harness.Java(t, "grpcjava", "5.2.2"), harness.Java(t, "grpclite", "5.2.2")
	t.Parallel()
	p := harness.Start(t, harness.Options{Extra: harness.FastTransactions})
	t.Run("suite", func(t *testing.T) { runJavaGRPCSuite(t, java, p, "t-", true) })
	t.Run("lite", func(t *testing.T) {
		createLiteResources(t, p.Broker, "t-")
		harness.RunClient(t, lite.Command(t, "contrail.LiteSuite", p.GRPC, "t-")...)
	})
}

// The properties of a producer and of both kinds of consumer are shown.
func TestJavaGRPCClientProperties(t *testing.T) {
	java := harness.Java(t, "grpcjava", "5.2.2")
	t.Parallel()
	p := harness.Start(t, harness.Options{Trail: "memory"})
	p.Contrail(t, "topic", "create", "orders")
	harness.StartClient(t, java.Command(t, "contrail.Described", p.GRPC)...).AwaitText("started")
	console := func(args ...string) string {
		return harness.Contrail(t, append(args, "--server", "http://"+p.Console)...)
	}
	var all struct {
		Clients []struct{ ClientID, Protocol string }
	}
	if err := json.Unmarshal([]byte(console("client", "list", "--output", "json")), &all); err != nil {
		t.Fatal(err)
	}
	var shown string
	for _, c := range all.Clients {
		if c.Protocol == "grpc" {
			shown += strings.Join(strings.Fields(console("client", "show", c.ClientID)), " ") + "\n"
		}
	}
	for _, role := range []string{"producer", "push", "simple"} {
		if want := "app.role " + role + " zone 华东 1"; !strings.Contains(shown, want) {
			t.Errorf("no client has %q:\n%s", want, shown)
		}
	}
}

func TestJavaGRPCClient507WithoutTLS(t *testing.T) {
	java := harness.Java(t, "grpcjava", "5.0.7")
	t.Parallel()
	runJavaGRPCSuite(t, java, harness.Start(t, harness.Options{Extra: harness.FastTransactions}), "t-", false)
}

func TestCPPClient(t *testing.T) {
	program := harness.CPPClient(t)
	t.Parallel()
	p := harness.Start(t, harness.Options{})
	for _, topic := range []string{"retried", "ordered", "broadcast"} {
		p.Contrail(t, "topic", "create", topic, "--queues", "2")
	}
	harness.RunClient(t, append(program, p.NameServer)...)
}

func TestRustClient(t *testing.T) {
	program := harness.RustClient(t)
	t.Parallel()
	p := harness.Start(t, harness.Options{Extra: harness.FastTransactions})
	harness.CreateGRPCResources(t, p.Broker, "t-")
	harness.RunClient(t, program, p.GRPC, "all", "t-")
	harness.RunClient(t, "env", "TLS=1", "SSL_CERT_FILE="+certificateOf(t, p.GRPC), program, p.GRPC,
		"transactions", "t-")
}

// certificateOf writes the broker's TLS certificate to a file and returns its name.
func certificateOf(t *testing.T, address string) string {
	t.Helper()
	c, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	name := filepath.Join(t.TempDir(), "broker.pem")
	b := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.ConnectionState().PeerCertificates[0].Raw})
	if err := os.WriteFile(name, b, 0o644); err != nil {
		t.Fatal(err)
	}
	return name
}
