package node

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// definedWhenReady returns the topics and groups that exist once a node is ready.
func definedWhenReady(t *testing.T, c config.Config) manage.Definitions {
	t.Helper()
	awaitPage(t, nil, "http://"+c.Console.Listen+"/readyz", "ready\n")
	d, err := admin.Client{Addr: c.Remoting.Listen}.Manager().Definitions(false)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDefinitionsOnlyAdd(t *testing.T) {
	c := singleNode(t)
	c.Definitions = manage.Definitions{
		Topics: []manage.TopicDefinition{{Name: "a", Queues: new(int32(2)), Description: new("the first")}, {Name: "b"}},
		Groups: []manage.GroupDefinition{{Name: "g", MaxRetries: new(int32(3))}}}
	stop := runNode(t, c)
	first := definedWhenReady(t, c)
	if len(first.Topics) != 2 || *first.Topics[0].Queues != 2 || *first.Groups[0].MaxRetries != 3 {
		t.Fatalf("%+v", first)
	}
	awaitPage(t, nil, "http://"+c.Console.Listen+"/api/v1/audit", "topic.create")
	stop()

	c.Access.Mode = "observe"
	c.Definitions = manage.Definitions{
		Topics: []manage.TopicDefinition{{Name: "a", Queues: new(int32(1)), KeepFor: new("1h"), Description: new("another")},
			{Name: "elsewhere", BrokerGroups: []string{"broker-z"}}, {Name: "c"}},
		Groups: []manage.GroupDefinition{{Name: "g", MaxRetries: new(int32(0))}}}
	runNode(t, c)
	second := definedWhenReady(t, c)
	if len(second.Topics) != 3 || !reflect.DeepEqual(second.Topics[:2], first.Topics) || !reflect.DeepEqual(second.Groups, first.Groups) {
		t.Errorf("%+v", second)
	}
	awaitPage(t, nil, "http://"+c.Console.Listen+"/api/v1/definitions", "the first")
}

// Both nodes apply the file at once. After a restart, a topic that one broker group lacks is completed only if it is empty.
func TestDefinitionsInASecuredCluster(t *testing.T) {
	c := config.Default()
	c.Access.Mode, c.Access.SecretFile = "enforce", filepath.Join(t.TempDir(), "secret")
	c.Replication.Key = "a-key-that-only-tests-have-0123456789"
	if err := os.WriteFile(c.Access.SecretFile, []byte("a-secret-for-this-test"), 0o600); err != nil {
		t.Fatal(err)
	}
	for id := range uint64(2) {
		c.Replication.Nodes = append(c.Replication.Nodes, config.ReplicationNode{ID: id + 1, Listen: testenv.FreeAddr(t),
			NameServer: testenv.FreeAddr(t), Brokers: map[string]string{"a": testenv.FreeAddr(t), "b": testenv.FreeAddr(t)}})
	}
	onlyA := []string{"a"}
	c.Definitions.Topics = []manage.TopicDefinition{{Name: "all", Team: new("payments")}, {Name: "empty", BrokerGroups: onlyA},
		{Name: "used", BrokerGroups: onlyA}}
	var stop func()
	var confs []config.Config
	for _, n := range c.Replication.Nodes {
		c.Dir, c.Console.Listen, c.Replication.ID, c.Remoting.Listen = t.TempDir(), testenv.FreeAddr(t), n.ID, n.Brokers["a"]
		stop, confs = runNode(t, c), append(confs, c)
	}
	for _, c := range confs {
		if got := definedWhenReady(t, c).Topics; len(got) != 3 || got[0].BrokerGroups != nil {
			t.Fatalf("%+v", got)
		}
	}
	testenv.Await(t, "a send", func() error {
		_, err := client.Send(client.Cluster{Broker: c.Remoting.Listen}, "used", "test", client.Draft{}, []byte("x"))
		return err
	})
	stop()
	c.Definitions.Topics = []manage.TopicDefinition{{Name: "empty"}, {Name: "used"}}
	runNode(t, c)
	if got := definedWhenReady(t, c).Topics; got[1].BrokerGroups != nil || !slices.Equal(got[2].BrokerGroups, onlyA) {
		t.Errorf("%+v", got)
	}
}
