package grpcapi

import (
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// As in RocketMQ, the overall status message is the name of its code, which users search for in
// client logs.
func TestOverallStatusOfAcknowledgements(t *testing.T) {
	of := func(all ...*pb.Status) (entries []*pb.AckMessageResultEntry) {
		for _, st := range all {
			entries = append(entries, &pb.AckMessageResultEntry{Status: st})
		}
		return entries
	}
	for want, entries := range map[pb.Code][]*pb.AckMessageResultEntry{
		pb.Code_OK:                     of(statusOK, statusOK),
		pb.Code_INVALID_RECEIPT_HANDLE: of(receiptExpired, receiptInvalid),
		pb.Code_MULTIPLE_RESULTS:       of(statusOK, receiptExpired),
	} {
		if st := overallStatus(entries); st.GetCode() != want || st.GetMessage() != want.String() {
			t.Errorf("%v, expected %s", st, want)
		}
	}
}
