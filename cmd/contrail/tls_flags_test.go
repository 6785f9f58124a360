package main

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs/certtest"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
)

// serveWithTLS runs a node that enforces TLS until the test ends, and returns the addresses of its broker and console.
func serveWithTLS(t *testing.T, pair *certtest.Pair) (broker, console string) {
	c := config.Default()
	for _, addr := range []*string{&c.Remoting.Listen, &c.Console.Listen} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		*addr = l.Addr().String()
		l.Close()
	}
	c.Dir, c.Roles, c.Trail.Engine = t.TempDir(), []string{config.RoleBroker, config.RoleConsole}, config.TrailOff
	c.GRPC.Listen, c.Remoting.VIP, c.Remoting.TLS, c.Console.TLS = "", false, config.TLSEnforcing, config.TLSEnforcing
	c.GRPC.Cert, c.GRPC.Key = pair.Files(t)
	c.Console.Cert, c.Console.Key = c.GRPC.Cert, c.GRPC.Key
	identity := admin.CurrentIdentity.Load()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- node.Serve(ctx, c) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		admin.CurrentIdentity.Store(identity)
	})
	testenv.Await(t, "the console listens", func() error {
		conn, err := net.Dial("tcp", c.Console.Listen)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return c.Remoting.Listen, c.Console.Listen
}

func TestCommandsVerifyCertificates(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	right, notCA := ca.Files(t)
	wrong, _ := certtest.NewCA(t, "other").Files(t)
	broker, console := serveWithTLS(t, ca.Issue(t, "node", certtest.ForName("mq.example")))
	expect := func(command, want string) {
		t.Helper()
		_, err := runCommand(strings.Fields(command)...)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
	topics, named := "topic list --broker "+broker, " --tls-server-name mq.example"
	for _, command := range []string{topics, "alerts --server https://" + console, "alerts --server " + console,
		"alerts --broker " + broker, "topic list --server https://" + console} {
		expect(command+named+" --ca-file "+right, "")
		expect(command+named+" --ca-file "+wrong, "pass the CA that issued")
		expect(command+" --ca-file "+right, "dial a name in the certificate")
		expect(command+" --ca-file "+notCA, "contains no PEM certificate")
		expect(command+named, "requires --ca-file")
	}
	expect(topics+" --tls", "")
	expect(topics, "pass --tls or --ca-file")
	expect("alerts --server http://"+console, "HTTPS is required")

	t.Setenv("CONTRAIL_TLS_SERVER_NAME", "mq.example")
	t.Setenv("CONTRAIL_CA_FILE", wrong)
	expect(topics+" --tls", "unknown authority")
	expect(topics+" --ca-file "+right, "")
	t.Setenv("CONTRAIL_CA_FILE", right)
	expect(topics, "")
}
