package node

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// askAsJava sends one request as a Java tool. After a failure to connect, the response has code -1.
func askAsJava(addr string, code int32, fields ...string) *wire.Frame {
	w := wire.Request(nil, wire.JSON, 1, code)
	w.SetLanguage(wire.LanguageJava)
	for i := 0; i < len(fields); i += 2 {
		w.String(fields[i], fields[i+1])
	}
	f := &wire.Frame{Code: -1}
	if c, err := net.Dial("tcp", addr); err == nil {
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(10 * time.Second))
		_, _ = c.Write(append(w.End(1), 'x'))
		_, _ = rpc.ReadFrame(c, f, nil)
	}
	return f
}

func awaitFirstSend(t *testing.T, addr string) {
	testenv.Eventually(t, "the first send", func() bool {
		return askAsJava(addr, wire.SendMessage, "producerGroup", "shop", "topic", "orders", "queueId", "0", "properties", "KEYS\x01order-1",
			"defaultTopic", service.DefaultTopic, "defaultTopicQueueNums", "1").Code == 0
	})
}

// awaitListedStoreHost waits for the condition under which DefaultMQAdminExtImpl.consumed of RocketMQ 5.5.0 looks at a group's offset.
func awaitListedStoreHost(t *testing.T, nameServer string) {
	testenv.Await(t, "the store host through "+nameServer, func() error {
		var cluster namesrv.ClusterInfo
		if err := json.Unmarshal(askAsJava(nameServer, wire.ClusterInfo).Body, &cluster); err != nil {
			return err
		}
		leader := strings.Replace(cluster.Brokers["broker-a"].Addrs["0"], "localhost", "127.0.0.1", 1)
		fields := []string{"topic", "orders", "key", "order-1", "consumerGroup", service.ToolsGroup, "sysFlag", "4"}
		for _, code := range []int32{wire.QueryMessage, wire.PullMessage, wire.ViewMessage} {
			v, err := message.Parse(askAsJava(leader, code, fields...).Body)
			if err != nil {
				return fmt.Errorf("request %d: %w", code, err)
			}
			if v.StoreHost().String() != leader {
				return fmt.Errorf("request %d: the store host is %s, and the leader is %s", code, v.StoreHost(), leader)
			}
			fields = append(fields, "offset", fmt.Sprint(v.Position()))
		}
		return nil
	})
}

func TestClusterCreatesTopicsAndNamesItsLeaderAsTheStoreHost(t *testing.T) {
	confs := clusterConfigs(t)
	for i := range confs {
		confs[i].Trail.Engine = "off"
		confs[i].Replication.Nodes[i].Brokers["broker-b"] = testenv.FreeAddr(t)
		confs[i].External.Listen = testenv.FreeAddr(t)
		confs[i].External.Brokers = map[string]config.ExternalPort{}
		for _, name := range []string{"broker-a", "broker-b"} {
			addr := testenv.FreeAddr(t)
			confs[i].External.Brokers[name] = config.ExternalPort{Listen: addr, Advertise: strings.Replace(addr, "127.0.0.1", "localhost", 1)}
		}
	}
	var stops []func()
	for i := range confs {
		stops = append(stops, runNode(t, confs[i]))
	}
	nodes := confs[0].Replication.Nodes
	awaitFirstSend(t, nodes[0].Brokers["broker-a"])
	testenv.Eventually(t, "the topic in broker-b", func() bool {
		return askAsJava(nodes[0].Brokers["broker-b"], wire.TopicConfig, "topic", "orders").Code == 0
	})
	for i := range confs {
		awaitListedStoreHost(t, confs[i].External.Listen)
		awaitListedStoreHost(t, nodes[i].NameServer)
	}

	// Contrail's own programs get the address of the node that stored the message.
	body, err := admin.Do(nodes[0].Brokers["broker-a"], wire.QueryMessage, nil, rpc.Field{Name: "topic", Value: "orders"}, rpc.Field{Name: "key", Value: "order-1"})
	if err != nil {
		t.Fatal(err)
	}
	storer := slices.IndexFunc(confs[:], func(c config.Config) bool {
		return nodes[c.Replication.ID-1].Brokers["broker-a"] == message.View(body).StoreHost().String()
	})
	stops[storer]()
	for i := range confs {
		if i != storer {
			awaitListedStoreHost(t, confs[i].External.Listen)
			awaitListedStoreHost(t, nodes[i].NameServer)
		}
	}
}
