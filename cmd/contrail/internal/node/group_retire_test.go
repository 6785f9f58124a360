package node

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/audit"
)

// asOperator sends a change without the identity that the nodes of this process share, which is exempt from the audit log.
func asOperator(addr string, c inspect.ClusterChange) (result *inspect.ChangeResult, err error) {
	body, _ := json.Marshal(c)
	if body, err = admin.DoWith(rpc.Client{Addr: addr, Timeout: admin.DefaultTimeout}, wire.BrokerClusterChange, body); err == nil {
		err = json.Unmarshal(body, &result)
	}
	return result, err
}

// The list of a forced removal is the same before the confirmation, in the result, after a repeat and in the audit log.
func TestForcedRemovalListsWhatItDiscards(t *testing.T) {
	confs := clusterConfigs(t)
	for i := range confs {
		confs[i].Trail.Engine = "off"
		confs[i].Replication.Nodes[i].Brokers["broker-b"] = testenv.FreeAddr(t)
	}
	for i := range confs {
		runNode(t, confs[i])
	}
	client := admin.Client{Addr: brokerAddr(&confs[0])}
	sender := dialClient(t, confs[0].Replication.Nodes[0].Brokers["broker-b"], wire.Credentials{})
	testenv.Eventually(t, "a send to a topic that only broker-b has", func() bool {
		sender.try(wire.UpdateTopic, "", "topic", "orders", "readQueueNums", "1", "writeQueueNums", "1")
		return sender.try(wire.SendMessage, "body", "producerGroup", "shop", "topic", "orders", "queueId", "0").Code == 0
	})
	for _, inUse := range []string{"broker-a", "broker-b"} {
		for i := range confs {
			freeze := inspect.ClusterChange{Kind: inspect.Examine, Group: inUse, Force: true, Removal: &inspect.Removal{}}
			_, err := asOperator(brokerAddr(&confs[i]), freeze)
			if _, rejected := errors.AsType[*admin.BrokerError](err); !rejected {
				t.Fatalf("node %d has not refused to freeze %s: %v", i+1, inUse, err)
			}
		}
	}
	testenv.Await(t, "the retirement", func() error {
		return client.Change(inspect.ClusterChange{Kind: inspect.RetireGroup, Group: "broker-b", Force: true})
	})
	codes := func(all []inspect.Obstacle) (codes []string) {
		for _, o := range all {
			codes = append(codes, o.Code+o.Values["messages"])
		}
		return codes
	}
	want, removal := []string{"topic-only-here", "unread1"}, inspect.ClusterChange{Kind: inspect.RemoveGroup, Group: "broker-b"}
	result, err := client.ChangeWithResult(removal)
	if err == nil || result == nil || !slices.Equal(codes(result.Obstacles), append(want, "sends-may-arrive")) {
		t.Fatalf("without force: %+v, %v", result, err)
	}
	removal.Force = true
	for _, removal.DryRun = range []bool{true, false, false} {
		if result, err = asOperator(brokerAddr(&confs[0]), removal); err != nil || !slices.Equal(codes(result.Discards), want) {
			t.Fatalf("dry run %t: %+v, %v", removal.DryRun, result, err)
		}
	}
	testenv.Eventually(t, "the list in the audit log", func() bool {
		var log audit.Result
		page := awaitPage(t, nil, "http://"+confs[1].Console.Listen+"/api/v1/audit?kind=change&outcome=ok", `"records"`)
		return json.Unmarshal([]byte(page), &log) == nil && slices.ContainsFunc(log.Records, func(r audit.Record) bool {
			return r.Via == audit.ViaNode && len(r.Changes) == 2 && r.Changes[1].Name == "unread" && r.Changes[1].Before == result.Discards[1].Text
		})
	})
}

func TestRetirementNeedsEveryReplicasVersion(t *testing.T) {
	confs := clusterConfigs(t)
	for i := range confs {
		confs[i].Trail.Engine = "off"
		confs[i].Replication.Nodes[i].Brokers["broker-b"] = testenv.FreeAddr(t)
	}
	runNode(t, confs[0])
	runNode(t, confs[1])
	stop := runNode(t, confs[2])
	client := admin.Client{Addr: brokerAddr(&confs[0])}
	retire := func() error {
		return client.Change(inspect.ClusterChange{Kind: inspect.RetireGroup, Group: "broker-b"})
	}
	testenv.Await(t, "the retirement", retire)
	stop()
	testenv.Eventually(t, "the stopped node is an obstacle", func() bool {
		err := retire()
		return err != nil && strings.Contains(err.Error(), "node 3")
	})
}
