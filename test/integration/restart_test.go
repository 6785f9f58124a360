//go:build integration

package integration

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/test/harness"
)

// Consumers send a heartbeat only every 30 s. If a restarted broker forgot them, it would reject their pulls until
// then (code 24) and report an empty group, which makes the Go client drop all its queues.
func TestARestartedBrokerKnowsItsConsumers(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, harness.Options{})
	ask := func(code int32, body string, fields ...rpc.Field) *wire.Frame {
		t.Helper()
		k := rpc.Client{Addr: p.Broker, Timeout: 5 * time.Second}
		t.Cleanup(func() { k.Close() }) // keep the heartbeat's connection open
		f, err := k.Do(code, fields, []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	ask(wire.UpdateTopic, "", rpc.Field{Name: "topic", Value: "orders"},
		rpc.Field{Name: "defaultTopic", Value: "TBW102"}, rpc.Field{Name: "readQueueNums", Value: "1"},
		rpc.Field{Name: "writeQueueNums", Value: "1"}, rpc.Field{Name: "perm", Value: "6"},
		rpc.Field{Name: "topicFilterType", Value: "SINGLE_TAG"}, rpc.Field{Name: "order", Value: "false"})
	ask(wire.Heartbeat,
		`{"clientID":"one@1","consumerDataSet":[{"groupName":"billing","consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING",
		"subscriptionDataSet":[{"topic":"orders","subString":"paid","subVersion":7,"expressionType":"TAG"}]}]}`)

	for name, end := range map[string]func(){"stopped": p.Stop,
		"killed": func() { awaitPersisted(t, p, "one@1"); p.Kill() }} {
		end()
		p.Run()
		if f := ask(wire.ConsumerList, "", rpc.Field{Name: "consumerGroup", Value: "billing"}); f.Code != 0 ||
			!bytes.Contains(f.Body, []byte(`"one@1"`)) {
			t.Errorf("%s: the consumer list is code %d %s %s", name, f.Code, f.Remark, f.Body)
		}
		pull := ask(wire.PullMessage, "", rpc.Field{Name: "consumerGroup", Value: "billing"},
			rpc.Field{Name: "topic", Value: "orders"}, rpc.Field{Name: "queueId", Value: "0"},
			rpc.Field{Name: "queueOffset", Value: "0"}, rpc.Field{Name: "maxMsgNums", Value: "32"},
			rpc.Field{Name: "sysFlag", Value: "0"}, rpc.Field{Name: "commitOffset", Value: "0"},
			rpc.Field{Name: "suspendTimeoutMillis", Value: "0"}, rpc.Field{Name: "subVersion", Value: "7"})
		if pull.Code != 19 { // PULL_NOT_FOUND: the pull was accepted, and there are no new messages
			t.Errorf("%s: pull: got code %d %s", name, pull.Code, pull.Remark)
		}
	}
}

// awaitPersisted waits until the broker has recorded on disk that a client is connected.
func awaitPersisted(t *testing.T, p *harness.Process, clientID string) {
	t.Helper()
	testenv.Await(t, "the client list to be written", func() error {
		names, _ := filepath.Glob(filepath.Join(p.Dir, "data", "broker-*"))
		return harness.Unless(slices.ContainsFunc(names, func(dir string) bool {
			saved := group.LoadSaved(dir)
			return saved != nil && slices.ContainsFunc(saved.Groups, func(g group.SnapshotGroup) bool {
				return slices.Contains(g.ClientIDs, clientID)
			})
		}), "%s is not in %v", clientID, names)
	})
}
