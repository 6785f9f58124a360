package admin

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestSummarizeIDs(t *testing.T) {
	rule, err := businessid.ParseRule("order_sn,skuId,batch,property:Shop,typo")
	if err != nil {
		t.Fatal(err)
	}
	with := func(state businessid.State, fields ...string) trail.Message {
		return trail.Message{IDs: trail.IDSet{State: state, Fields: fields}}
	}
	messages := []trail.Message{with(businessid.Complete, "orderSn", "items[].skuId", "items[].skuId"),
		with(businessid.Limited, "orderSn", "property:batch", "property:shop"), with(""), {Keys: []string{"k"}, AppendedMicros: 7}}
	s := summarizeIDs(rule, messages)
	got := fmt.Sprint(s.Messages, s.WithIDs, *s.WithKeys, s.FromMicros, s.Fields, s.Gaps, s.UnseenFields)
	const want = "4 2 1 7 [{orderSn 2} {items[].skuId 1} {property:batch 1} {property:shop 1}] [{unscanned 2} {limited 1}] [typo]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if s := summarizeIDs(rule, append(messages, with(businessid.Hidden))); len(s.UnseenFields) > 0 {
		t.Errorf("%v may be masked, but are reported as missing", s.UnseenFields)
	}
}
