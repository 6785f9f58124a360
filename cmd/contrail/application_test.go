package main

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/ui/server"
)

type brokerOfGroups struct{ idleBroker }

func (brokerOfGroups) InspectGroup(name string) (inspect.Group, bool) {
	return inspect.Group{Name: name}, true
}

func TestApplicationCommands(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	objects, tracker := &localRegistry{}, &applications.Tracker{}
	objects.state.Store(&registry.State{})
	clients := applications.Clients{Complete: true, All: []inspect.Client{
		{ClientID: "10.0.0.1@7", ConsumerOf: []string{"cart_add", "cart_wishes"}}, {ClientID: "10.0.0.2@7", ProducerOf: []string{"importer"}}}}
	go tracker.Run(t.Context(), applications.Sources{Registry: objects, Log: slog.Default(), Stores: func() bool { return false },
		Clients: func(context.Context) applications.Clients { return clients }})
	testenv.Eventually(t, "the applications are inferred", func() bool { return tracker.Directory() != nil })
	console, err := server.New(server.Options{Broker: brokerOfGroups{}, Registry: objects, ApplicationSource: tracker,
		Operator: definingOperator{Manager: admin.Client{Addr: addr}.Manager()}})
	if err != nil {
		t.Fatal(err)
	}
	defer console.Close()
	site := httptest.NewServer(console)
	defer site.Close()
	run := func(command string, want ...string) string {
		t.Helper()
		out, err := runCommand(strings.Fields(command + " --server " + site.URL)...)
		if err != nil {
			out += err.Error()
		}
		if !inOrder(out, want...) {
			t.Fatalf("%s printed\n%s\nwant %q", command, out, want)
		}
		return out
	}

	run("application list", "cart", "inferred", "importer", "only sends")
	run("application rename cart basket --dry-run", "create application basket")
	run("application rename cart importer", "already exists")
	run("application rename cart basket", "create application basket", "cart_add,cart_wishes")
	run("application split basket wishes --group cart_wishes", "update application basket", "create application wishes")
	run("application merge wishes importer", "update application wishes", "importer")
	run("application show wishes", "declared", "2 instances", "10.0.0.1@7", "10.0.0.2@7", "cart_wishes")
	run("explain wishes --kind application --details=false", "wishes", "2 instances")
	file := filepath.Join(t.TempDir(), "contrail.yaml")
	_, section, _ := strings.Cut(run("export", "applications:", "basket", "wishes", "producerGroups"), "applications:")
	if err := os.WriteFile(file, []byte("applications:"+section), 0o600); err != nil {
		t.Fatal(err)
	}
	run("apply -f "+file, "0 created, 0 changed, 2 unchanged")
	run("application delete basket", "delete application basket")
	run("application delete wishes", "delete application wishes")
	run("application delete cart", "still connected")
	run("apply -f "+file, "2 created")
	run("application list", "basket", "declared", "wishes")
}
