package api

import (
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

const statusUnreported = -1

// Records converts a message lifecycle to RocketMQ-style trace records: Pub for a send, Receive for each stored copy,
// SubBefore for each delivery, SubAfter for each processing result that a client reported, Ack for each acknowledgment
// or other outcome of a delivery, Recall for a cancellation, and EndTransaction for each transaction decision. Retries
// are listed under the original topic, as RocketMQ clients report them.
func Records(life *trail.Lifecycle, storeHost string) []TraceRecord {
	out := []TraceRecord{}
	for i := range life.Messages {
		out = append(out, copyRecords(&life.Messages[i], storeHost)...)
	}
	if len(life.Messages) == 0 {
		return out
	}
	last := record(&life.Messages[len(life.Messages)-1], storeHost)
	for _, d := range life.Deliveries {
		if len(d.Skipped) == 1 && d.To-d.From == 1 {
			continue
		}
		r, retries := recordInRange(life, last, storeHost, d.Broker, d.Topic, d.QueueID, d.From, d.To)
		r.Success, r.TraceType, r.Timestamp, r.GroupName, r.ClientHost = true, "SubBefore", d.SentMicros/1000, d.Group,
			host(d.Addr, d.Client)
		r.RetryTimes, r.CostTime = max(int(d.Attempt)-1, retries), d.WaitedMicros/1000
		out = append(out, r)
	}
	for i := range life.Steps {
		if s := &life.Steps[i]; s.Name != trail.StepCheck && s.Name != trail.StepDiscard { // these steps are not producer decisions
			r := stepRecord(last, s)
			if r.TraceType == "EndTransaction" && r.GroupName == "" {
				r.GroupName = life.Messages[0].ProducerGroup
			}
			out = append(out, r)
		}
	}
	for _, s := range life.Settlements {
		r, retries := recordInRange(life, last, storeHost, s.Broker, s.Topic, s.QueueID, s.From, s.To)
		r.Success, r.TraceType, r.Timestamp, r.GroupName, r.ClientHost = s.Outcome == "acknowledged",
			"Ack", s.AtMicros/1000, s.Group, s.Client
		r.RetryTimes = retries
		out = append(out, r)
	}
	return out
}

// recordInRange returns the record and retry count of the stored copy whose offset is in the range [from, to) of a
// queue. If there is no such copy, it returns last and 0.
func recordInRange(life *trail.Lifecycle, last TraceRecord, storeHost, broker, topic string, queue int32,
	from, to int64) (TraceRecord, int) {
	for i := range life.Messages {
		if m := &life.Messages[i]; m.In(broker, topic, queue, from, to) {
			return record(m, storeHost), int(m.ReconsumeTimes)
		}
	}
	return last, 0
}

func host(addr, client string) string {
	if addr != "" {
		return addr
	}
	return client
}

var messageTypes = map[string]string{"fifo": "Order_Msg", "delay": "Delay_Msg", "transaction": "Trans_msg_Commit"}

// record returns the fields that all records of a message share.
func record(m *trail.Message, storeHost string) TraceRecord {
	kind := messageTypes[m.Type]
	if kind == "" {
		kind = "Normal_Msg"
	}
	if m.TransactionTiming() != "" {
		kind = "Trans_Msg_Half"
	}
	return TraceRecord{
		ConsumeStatus: statusUnreported, Topic: m.UserTopic(), MsgID: m.ID, OffsetMsgID: m.OffsetID, Tags: m.Tag,
		Keys:      strings.Join(m.Keys, " "),
		StoreHost: storeHost, BodyLength: int64(m.BodyBytes), MsgType: kind, RetryTimes: int(m.ReconsumeTimes),
	}
}

// copyRecords returns the records of one stored copy. Retries, dead letters and copies written by
// the timer have no Pub record, because no producer sent them.
func copyRecords(m *trail.Message, storeHost string) []TraceRecord {
	pub := record(m, storeHost)
	pub.Success, pub.TraceType, pub.Timestamp, pub.GroupName, pub.ClientHost = true, "Pub", m.BornMicros/1000,
		m.ProducerGroup, m.ProducerAddr
	receive := pub
	receive.TraceType, receive.Timestamp = "Receive", m.AppendedMicros/1000
	if m.ReceivedMicros > 0 {
		receive.Timestamp = m.ReceivedMicros / 1000
	}
	if m.AckedMicros > 0 && m.ReceivedMicros > 0 {
		receive.CostTime = (m.AckedMicros - m.ReceivedMicros) / 1000
	}
	if owner := m.Owner(); owner != "" || m.Timing == trail.TimingFired || m.Timing == trail.TimingRolled {
		receive.GroupName = owner
		return []TraceRecord{receive}
	}
	return []TraceRecord{pub, receive}
}

// transactionStates maps steps to the names in RocketMQ's LocalTransactionState.
var transactionStates = map[string]string{
	trail.StepCommit: "COMMIT_MESSAGE", trail.StepRollback: "ROLLBACK_MESSAGE", "end-transaction": "UNKNOW",
}

func stepRecord(r TraceRecord, s *trail.Step) TraceRecord {
	r.Success, r.Timestamp, r.GroupName, r.ClientHost = s.Status != "Error", s.AtMicros/1000, s.Group,
		host(s.Addr, s.Client)
	r.CostTime, r.RequestID, r.RetryTimes = s.DurationMicros/1000, s.Detail, int(max(1, s.Attempt))-1
	switch s.Name {
	case trail.StepSend:
		r.TraceType = "Pub"
		return r
	case trail.StepCancel, "recall":
		r.TraceType, r.RequestID = "Recall", ""
		return r
	case trail.StepCommit, trail.StepRollback, "end-transaction":
		r.TraceType, r.RequestID, r.FromTransactionCheck = "EndTransaction", "", strings.HasSuffix(s.Detail, "check")
		r.TransactionState, r.TransactionID = transactionStates[s.Name], r.MsgID
		return r
	}
	r.TraceType = "SubAfter"
	r.ConsumeStatus = 0
	if !r.Success {
		r.ConsumeStatus = 2
	}
	return r
}
