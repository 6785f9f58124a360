package e2e

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// TestMessageLifecycle sends and consumes messages with the official Go client of each protocol. It then checks that
// the trail has them, and that the API and the CLI report them as consumed.
func TestMessageLifecycle(t *testing.T) {
	remoting, grpc := harness.GoClient(t, "stager"), harness.GoClient(t, "grpcclient")
	p := harness.Start(t, harness.Options{Trail: "embedded"})

	t.Run("remoting", func(t *testing.T) {
		t.Parallel()
		ids := strings.Fields(harness.RunClient(t, remoting, "produce", "topic=orders", "count=20", "key=order",
			"ns="+p.NameServer))
		harness.StartClient(t, remoting, "consume", "topic=orders", "group=billing", "ns="+p.NameServer)
		awaitTrail(t, p, "orders", 20)
		for _, id := range ids {
			p.AwaitExplained(t, id, "billing: consumed by")
		}
		out := harness.Contrail(t, "explain", "order-7", "--server", "http://"+p.Console)
		if !strings.Contains(out, "billing: consumed by") {
			t.Errorf("contrail explain order-7 does not report the message as consumed:\n%s", out)
		}
	})

	t.Run("grpc", func(t *testing.T) {
		t.Parallel()
		p.Contrail(t, "topic", "create", "grpc-normal")
		harness.RunClient(t, grpc, p.GRPC, "normal", "grpc-") // 12 messages, with filters and redelivery
		for _, id := range awaitTrail(t, p, "grpc-normal", 12) {
			p.AwaitExplained(t, id, "grpc-g-all: consumed by")
		}
	})
}

// awaitTrail waits until a search of the trail returns exactly n messages of a topic, and returns their IDs.
func awaitTrail(t *testing.T, p *harness.Process, topic string, n int) (ids []string) {
	t.Helper()
	var found struct{ Messages []struct{ ID string } }
	testenv.Await(t, "the messages of "+topic+" in the trail", func() error {
		err := harness.API(p.Console, "/messages?limit=100&topic="+topic, &found)
		return harness.Unless(len(found.Messages) == n, "found %d of %d: %v", len(found.Messages), n, err)
	})
	for _, m := range found.Messages {
		ids = append(ids, m.ID)
	}
	return ids
}
