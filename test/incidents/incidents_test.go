//go:build integration

package incidents

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/test/harness"
)

// A group's offset can move past a message for many reasons. The message counts as consumed only if it was delivered
// to a consumer whose subscription matches it.
func TestWhyAMessageWasNotConsumed(t *testing.T) {
	stages(t, harness.Options{}, func(s *stage) {
		// A client that shuts down right after its last message may not commit it, and the reset below would then skip
		// that message too. So keep the consumer running until all are reported as consumed.
		first := s.done("produce", "topic=orders", "tag=paid", "count=20")
		leave := s.begin("consume", "topic=orders", "group=billing", "instance=billing-1")
		for _, id := range first {
			s.explained(id, "billing: consumed by")
		}
		leave()
		s.explained("billing", "No consumer is online.", "billing: no consumer is online.")
		away := s.done("produce", "topic=orders", "tag=paid", "count=20", "key=away")
		s.explained(away[0], "billing: not delivered: no consumer of billing is online")
		s.contrail("group", "reset-offset", "billing", "--topic", "orders", "--to", "latest", "--yes")
		s.explained(away[0], "billing: skipped by an offset reset at")
		s.explained("billing", "offsets reset: forward: 20 messages are skipped (")

		s.begin("consume", "topic=orders", "group=split", "tags=paid", "instance=split-1")
		s.begin("consume", "topic=orders", "group=split", "tags=shipped", "instance=split-2")
		s.explained("split", "2 consumers")
		sent := s.done("produce", "topic=orders", "tag=paid", "count=20", "key=split")
		for _, id := range sent {
			if said := s.explained(id, "split: consumed"); regexp.MustCompile(`consumed by \S*split-2`).MatchString(said) {
				s.t.Errorf("a consumer whose tags exclude the message is said to have consumed it:\n%s", said)
			}
		}
	})
}

// Messages that retention deleted unread, or that were stored before a group started, are not reported as consumed.
func TestDeletedUnreadIsNotConsumed(t *testing.T) {
	stages(t, harness.Options{Keep: 64 << 20}, func(s *stage) {
		s.done("produce", "topic=orders", "count=4")
		s.done("consume", "topic=orders", "group=billing", "count=4", "instance=billing-1")
		unread := s.done("produce", "topic=orders", "count=4", "key=unread")
		// Retention does not wait for the trail. An explanation can come from the log, but a search cannot.
		testenv.Eventually(s.t, "the trail to have the last unread message", func() bool {
			return len(ask[struct{ Messages []any }](s.t, s.Process, "/messages?topic=orders&key=unread-3").Messages) == 1
		})
		large := s.done("produce", "topic=orders", "count=140", "bytes=1000000", "key=large")
		s.explained(unread[0], "billing: deleted unread at")
		testenv.Eventually(s.t, "a finding about the deletion", func() bool {
			return slices.ContainsFunc(ask[struct{ Active []findings.Finding }](s.t, s.Process, "/findings").Active,
				func(f findings.Finding) bool { return f.Code == findings.Expired && f.Groups[0] == "billing" })
		})
		s.begin("consume", "topic=orders", "group=late", "from=last", "instance=late-1")
		s.explained(large[len(large)-1], "late: stored before late started to read the queue")
		s.done("consume", "topic=orders", "group=billing", "count=1", "instance=billing-2")
		s.explained(unread[0], "billing: deleted unread at")
	})
}

// Between its delivery and its retry, an unacknowledged message is never reported as consumed, although the group's
// offset has passed it.
func TestExpiredLeaseIsNotConsumed(t *testing.T) {
	program := harness.GoClient(t, "grpcclient")
	t.Parallel()
	p := harness.Start(t, harness.Options{Trail: "embedded"})
	p.Contrail(t, "topic", "create", "t-normal")
	p.AwaitExplained(t, "nobody", "Nothing is called nobody") // the trail's engine is up
	client := harness.StartClient(t, program, p.GRPC, "lapse", "t-")
	client.AwaitText("\n")
	id, _, _ := strings.Cut(client.Output(), "\n")
	delivered := false
	testenv.Await(t, "the second delivery", func() error {
		said := p.Explain(id)
		if strings.Contains(said, "t-g-lapse: consumed") {
			t.Fatalf("an unacknowledged message is reported as consumed:\n%s", said)
		}
		delivered = delivered || strings.Contains(said, "t-g-lapse: delivered to")
		return harness.Unless(client.Exited(), "the client is still waiting")
	})
	client.Wait()
	if !delivered {
		t.Error("the explanation never mentioned the delivery")
	}
}
