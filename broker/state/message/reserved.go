package message

import "strings"

// Reserved is the set of system property names
// (org.apache.rocketmq.common.message.MessageConst.STRING_HASH_SET). It omits __SHARDINGKEY and
// __transactionId__, because SDKs read them.
var Reserved = nameSet("TRACE_ON MSG_REGION KEYS TAGS WAIT DELAY RETRY_TOPIC REAL_TOPIC REAL_QID TRAN_MSG PGROUP MIN_OFFSET MAX_OFFSET BUYER_ID ORIGIN_MESSAGE_ID " +
	"TRANSFER_FLAG CORRECTION_FLAG MQ2_FLAG RECONSUME_TIME UNIQ_KEY MAX_RECONSUME_TIMES CONSUME_START_TIME POP_CK POP_CK_OFFSET 1ST_POP_TIME TRAN_PREPARED_QUEUE_OFFSET DUP_INFO " +
	"EXTEND_UNIQ_INFO INSTANCE_ID CORRELATION_ID REPLY_TO_CLIENT TTL ARRIVE_TIME PUSH_REPLY_TIME CLUSTER MSG_TYPE INNER_MULTI_QUEUE_OFFSET TIMER_DELAY_MS TIMER_DELAY_SEC TIMER_DELIVER_MS " +
	"TIMER_ENQUEUE_MS TIMER_DEQUEUE_MS TIMER_ROLL_TIMES TIMER_OUT_MS TIMER_DEL_UNIQKEY TIMER_DELAY_LEVEL __BORNHOST BORN_TIMESTAMP DLQ_ORIGIN_TOPIC DLQ_ORIGIN_MESSAGE_ID __CRC32# " +
	"CHECK_IMMUNITY_TIME_IN_SECONDS ORIGIN_GROUP TRACE_CONTEXT _SYS_MSG_PRIORITY_ CONTRAIL_RESENT_FROM CONTRAIL_RESENT_BY " +
	"CONTRAIL_DEAD_REASON CONTRAIL_RESENT_CHANGE " + PropLiteTopic)

func nameSet(names string) map[string]bool {
	m := map[string]bool{}
	for name := range strings.FieldsSeq(names) {
		m[name] = true
	}
	return m
}

// ReplayPrefix starts the value of PropResentChange in a replayed copy. The ID of the replay follows it. The summary of
// the edits to a dead letter never starts like this.
const ReplayPrefix = "replay:"

// ReplayOf returns the ID of the replay that a value of PropResentChange names, and reports whether it names one.
func ReplayOf(change string) (id string, ok bool) {
	if id, ok = strings.CutPrefix(change, ReplayPrefix); !ok {
		return "", false
	}
	return id, true
}
