package main

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
)

func applyText(t *testing.T, url, text string, flags ...string) (string, error) {
	name := filepath.Join(t.TempDir(), "contrail.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return runCommand(append([]string{"apply", "-f", name, "--server", url}, flags...)...)
}

func TestApplyNeedsForceToDropASafeguard(t *testing.T) {
	url := startDefiningConsole(t)
	for _, c := range []struct{ set, file, reason string }{
		{"group set billing --ordered", "groups:\n  - name: billing\n", "no longer be ordered"},
		{"group set billing --ordered", "groups:\n  - name: billing\n    ordered: false\n", "no longer be ordered"},
		{"topic set orders --id-fields off", "topics:\n  - name: orders\n    queues: 1\n", "would be indexed"},
	} {
		mustRun(t, c.set+" --server "+url)
		before := mustRun(t, "export --server "+url)
		if _, err := applyText(t, url, c.file); err == nil || !strings.Contains(err.Error(), c.reason) {
			t.Errorf("%q: got %v, want %q", c.file, err, c.reason)
		}
		if out, err := applyText(t, url, before); err != nil || !strings.Contains(out, "0 created, 0 changed") {
			t.Errorf("%q changed something: %v\n%s", c.file, err, out)
		}
		if out, err := applyText(t, url, c.file, "--force"); err != nil || !strings.Contains(out, "1 changed") {
			t.Errorf("%q with --force: %v\n%s", c.file, err, out)
		}
	}
}

func TestQueuesStayWhileAnOrderedGroupHasABacklog(t *testing.T) {
	server := " --server " + startDefiningConsole(t)
	mustRun(t, "topic set orders --queues 2"+server)
	mustRun(t, "group set billing --ordered"+server)
	if _, err := runCommand(strings.Fields("topic set orders --queues 4" + server)...); err == nil ||
		!strings.Contains(err.Error(), "ordered consumers have 1 message left") {
		t.Errorf("got %v", err)
	}
	mustRun(t, "topic set orders --queues 4 --force"+server)
}

// 16 is also the default of an unordered group, so only the export shows whether it was chosen.
func TestARetryLimitOfAnOrderedGroupSurvivesExportAndApply(t *testing.T) {
	url := startDefiningConsole(t)
	for _, limit := range []string{"    maxRetries: 16\n", "", "    maxRetries: 3\n", ""} {
		group := "groups:\n  - name: billing\n" + limit + "    ordered: true\n"
		if out, err := applyText(t, url, group); err != nil || !strings.Contains(out, "1 changed") {
			t.Fatalf("%q: %v\n%s", limit, err, out)
		}
		if out := mustRun(t, "export --server "+url); !strings.HasSuffix(out, group) {
			t.Errorf("%q: exported\n%s", limit, out)
		}
	}
}

func TestARetryLimitFromBeforeAGroupWasOrderedApplies(t *testing.T) {
	server := " --server " + startDefiningConsole(t)
	mustRun(t, "group set billing --max-retries 16"+server)
	mustRun(t, "group set billing --ordered"+server)
	if out := mustRun(t, "export"+server); !strings.Contains(out, "maxRetries: 16") {
		t.Errorf("exported\n%s", out)
	}
}

func TestAChoiceToStayUnorderedIsExported(t *testing.T) {
	server := " --server " + startDefiningConsole(t)
	mustRun(t, "group set billing --ordered=false"+server)
	if out := mustRun(t, "export"+server); !strings.Contains(out, "ordered: false") {
		t.Errorf("exported\n%s", out)
	}
}

func TestDLQMark(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	dead := make(chan *service.Error, 1)
	r := admintest.SendWith(t, svc, "orders", "KEYS", "order-7")
	admintest.SendWith(t, svc, "%RETRY%billing", "KEYS", "order-1")
	svc.SendBack(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting"),
		&service.SendBackRequest{Group: "billing", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1},
		func(err *service.Error) { dead <- err })
	if err := <-dead; err != nil {
		t.Fatal(err)
	}
	if out, err := runCommand("dlq", "mark", "billing", "0", "9", "--broker", addr); err == nil {
		t.Errorf("marked a dead letter that does not exist: %s", out)
	}
	if out := mustRun(t, "dlq list billing --output json --broker "+addr); strings.Contains(out, `"handled"`) {
		t.Errorf("a rejected command has marked %s", out)
	}
	mustRun(t, "dlq mark billing 0 --broker "+addr)
	if out := mustRun(t, "dlq list billing --output json --broker "+addr); !strings.Contains(out, `"handled":true`) {
		t.Errorf("got %s", out)
	}
}

func TestDiscardedTransactionIsResumedByItsMessageID(t *testing.T) {
	addr, svc := admintest.StartBroker(t, func(o *service.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 100, IntervalMillis: 100, ChecksMax: 1, MaxAgeMillis: 200}
	})
	admintest.SendWith(t, svc, "orders", "PGROUP", "bank", "TRAN_MSG", "true")
	var position int64
	testenv.Await(t, "the transaction is discarded", func() error {
		out := mustRun(t, "txn list --discarded --output json --broker "+addr)
		_, rest, _ := strings.Cut(out, `"position":`)
		_, err := fmt.Sscanf(rest, "%d", &position)
		return err
	})
	id := rpc.Field{Name: "msgId", Value: string(message.AppendOffsetID(nil, netip.MustParseAddrPort("10.0.0.1:10911"), position))}
	for range 2 {
		_, _ = admin.Do(addr, wire.ResumeCheck, nil, id)
	}
	if n := svc.Shard().Txn().Counts(); n.Put != 2 {
		t.Errorf("got %+v, want one more transaction", n)
	}
	if _, err := admin.Do(addr, wire.ResumeCheck, nil, rpc.Field{Name: "msgId", Value: "7"}); err == nil ||
		!strings.Contains(err.Error(), "must be an offset message ID") {
		t.Errorf("an invalid ID: got %v", err)
	}
}
