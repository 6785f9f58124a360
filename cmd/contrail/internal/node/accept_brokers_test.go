package node

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestClusterRegistersOnlyItsOwnBrokers(t *testing.T) {
	confs := clusterConfigs(t)
	for _, c := range confs {
		runNode(t, c)
	}
	nodes := confs[0].Replication.Nodes
	c := rpc.Client{Addr: nodes[0].NameServer, Timeout: testenv.Timeout}
	defer c.Close()
	testenv.Eventually(t, "all replicas to register", func() bool {
		var info struct {
			Brokers map[string]struct {
				Addrs map[int]string `json:"brokerAddrs"`
			} `json:"brokerAddrTable"`
		}
		f, err := c.Do(wire.ClusterInfo, nil, nil)
		return err == nil && wire.Unmarshal(f.Body, &info) == nil && len(info.Brokers["broker-a"].Addrs) == len(nodes)
	})
	f, err := c.Do(wire.RegisterBroker, []rpc.Field{{Name: "clusterName", Value: "c"}, {Name: "brokerName", Value: "other"},
		{Name: "brokerAddr", Value: "127.0.0.1:1"}}, []byte("{}"))
	if err != nil || f.Code != 16 {
		t.Errorf("another broker's registration: got %+v, %v, want NO_PERMISSION", f, err)
	}
}
