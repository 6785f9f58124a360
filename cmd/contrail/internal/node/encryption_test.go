package node

import (
	"crypto/tls"
	"errors"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/nodetls"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestNodesProveTheClusterKeyOnAllPorts(t *testing.T) {
	const key = "a key for this test"
	stranger := singleNode(t)
	runNode(t, stranger)
	confs := clusterConfigs(t)
	confs[1].Remoting.TLS = config.TLSDisabled // that concerns only clients
	confs[2].Replication.TLS.Mode = config.TLSEnforcing
	for _, c := range confs {
		c.Replication.Key = key
		runNode(t, c)
	}
	id, err := nodetls.New([]byte(key), nil)
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range confs[0].Replication.Nodes {
		awaitPage(t, nil, "http://"+confs[i].Console.Listen+"/readyz?caughtUp", "ready\n")
		awaitMetric(t, nil, confs[i].Console.Listen, "contrail_replication_plaintext_peers", "", "0")
		for _, addr := range []string{n.Listen, n.NameServer, n.GRPC, n.Brokers["broker-a"]} {
			conn, err := rpc.Dial(addr, time.Minute, id.Client(nil))
			if err != nil {
				t.Fatalf("%s of node %d: %v", addr, n.ID, err)
			}
			conn.Close()
		}
	}
	foreign := admin.BrokerAt(stranger.Remoting.Listen, time.Minute) // with the identity of the last node
	defer foreign.Close()
	if err := foreign.Connect(); !errors.Is(err, nodetls.ErrOtherKey) {
		t.Errorf("a node dialed a server without the key: got %v", err)
	}
}

func TestConsoleWithoutCertificateAcceptsHTTPS(t *testing.T) {
	c := singleNode(t)
	runNode(t, c)
	awaitPage(t, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}, "https://"+c.Console.Listen+"/healthz", "ok")
}
