package node

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// A node opens the ports of its broker groups one at a time, so it must handle requests while some are still closed.
func TestRequestsBeforePortsAreOpen(t *testing.T) {
	store := netip.MustParseAddrPort("10.0.0.1:10911")
	svc, err := service.Open(context.Background(), service.Options{
		Cluster: "DefaultCluster", Broker: "broker-a", NodeID: "n", StoreHost: store, FS: vfs.NewMem(), Dir: "log",
		SegmentBytes: 1 << 20, Durable: true, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer svc.Close()
	n := newNode(config.Default(), slog.New(slog.DiscardHandler))
	n.divideMemory()
	n.groups.Add(&groups.Replica{Name: "broker-a", Svc: svc, Store: store})
	if c := n.Cluster(); len(c.Groups) != 1 || c.Groups[0].Name != "broker-a" {
		t.Errorf("got cluster %+v, want one group named broker-a", c)
	}
	if f := n.portTotals(); f.Connections != 0 {
		t.Errorf("got %d connections, want 0", f.Connections)
	}
}
