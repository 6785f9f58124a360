package api

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A rolled-back message is never delivered, so its records name only the producer.
func TestRecordsAfterRollback(t *testing.T) {
	half := trail.Message{
		ID: "ID", Type: "transaction", Topic: trail.HalfTopic, RealTopic: "orders", Timing: trail.TimingHalf,
		ProducerGroup: "shop", ProducerAddr: "10.0.0.9:1",
	}
	life := &trail.Lifecycle{Messages: []trail.Message{half}, Steps: []trail.Step{
		{Name: trail.StepCheck, Client: "shop-1", AtMicros: 5000, Status: "Ok"},
		{Name: trail.StepRollback, Client: "shop-1", AtMicros: 7000, Status: "Ok", Detail: "check"},
	}}
	var kinds []string
	records := Records(life, "")
	for _, r := range records {
		kinds = append(kinds, r.TraceType)
		if r.GroupName != "shop" || r.MsgType != "Trans_Msg_Half" || r.ConsumeStatus != statusUnreported {
			t.Errorf("%+v", r)
		}
	}
	if !slices.Equal(kinds, []string{"Pub", "Receive", "EndTransaction"}) {
		t.Fatalf("records %v", kinds)
	}
	end := records[2]
	if end.TransactionState != "ROLLBACK_MESSAGE" || !end.FromTransactionCheck || end.TransactionID != "ID" {
		t.Errorf("%+v", end)
	}
}
