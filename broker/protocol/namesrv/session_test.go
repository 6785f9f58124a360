package namesrv

import (
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestLocalBrokerIsOnTheClientsInterface(t *testing.T) {
	s, err := Start(Options{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler), Local: &LocalBroker{Name: "a", Port: func() uint16 { return 10911 }}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown(t.Context())
	register(t, s.table, Member{Broker: "a", Addr: "192.0.2.1:10911"}, "orders")
	register(t, s.table, Member{Broker: "b", Addr: "192.0.2.2:10911"}, "orders")
	c := rpc.Client{Addr: s.Addr().String(), Timeout: time.Minute}
	defer c.Close()
	var route Route
	var cluster ClusterInfo
	for code, into := range map[int32]any{wire.RouteInfo: &route, wire.ClusterInfo: &cluster} {
		f, err := c.Do(code, []rpc.Field{{Name: "topic", Value: "orders"}}, nil)
		if err != nil || json.Unmarshal(f.Body, into) != nil {
			t.Fatal(f, err)
		}
	}
	for i, want := range []string{"127.0.0.1:10911", "192.0.2.2:10911"} {
		same(t, route.Brokers[i].Addrs, map[string]string{"0": want})
		same(t, cluster.Brokers[route.Brokers[i].Broker].Addrs, map[string]string{"0": want})
	}
}
