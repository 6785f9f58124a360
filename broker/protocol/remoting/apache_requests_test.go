package remoting

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// deliberate lists the differences from RocketMQ's responses that docs/compatibility.md explains.
var deliberate = []difference{
	// Errors whose remarks have other details.
	{".*: no such queue", "remark", `(request )?queueId\[99\] is illegal, topic:.*`},
	{"pop: (late|too many)", "remark", `the broker\[broker-a\] pop message.*`},
	{"send: long .*", "remark", "the message is illegal, maybe msg body or properties length not matched. .*"},
	{"send: malformed time", "remark", "timer message illegal.*"},
	{"check filter: invalid", "remark", "parse the consumer's subscription failed.*"},
	{"commit: no such topic", "remark", `topic\[missing\$\] not exist.*`},
	{"end: (no such message|other offset)", "remark", "The commit log offset wrong|Find prepared transaction message failed"},
	// RocketMQ's remark is "not set any response code".
	{"end: rollback|invisible time|notification|recall|topic: create", "remark", `\(absent\)`},
	{"invisible time: no such offset", "remark", "offset is illegal.*"},

	{"heartbeat.*", "header.IS_(SUPPORT_HEART_BEAT_V2|SUB_CHANGE)", "false"},
	{"pull: batch", "property.(CLUSTER|MSG_REGION|TRACE_ON)", ".*"},
	{"pull: dead letter.*", "property.CONTRAIL_DEAD_REASON", "given-up|failed"},
	{"pull: committed", "property.(TRAN_MSG|__transactionId__)", `\(absent\)`},
	{"pull: committed", "message.preparedOffset", "0"},

	// Other outcomes, which differ in all their fields.
	{"commit: beyond the end|pull: invalid SQL|send back: new group", "code", "29|23|26"},
	{"offset: empty queue|pull: newer subscription", "code", "0"},
}

// converse sends the common requests of clients, with their common mistakes.
func converse(t *testing.T, broker, nameServer string, encoding uint8) transcript {
	c := (&conversation{t: t, encoding: encoding, run: "x" + strconv.FormatInt(time.Now().UnixNano(), 36), noted: transcript{}}).dial(broker)
	for topic, perm := range map[string]string{"orders$": "6", "closed$": "0", "popped$": "6", "paid$": "6"} {
		c.ask("topic: create", wire.UpdateTopic, "", "topic", topic, "defaultTopic", "TBW102", "readQueueNums", "4", "writeQueueNums", "4",
			"perm", perm, "topicFilterType", "SINGLE_TAG", "topicSysFlag", "0", "order", "false")
	}
	c.heartbeats()
	first := c.sends()
	c.pulls()
	c.offsets()
	c.queries(first)
	c.sendBacks(first)
	c.transactions()
	c.pops()
	c.locks()
	c.dial(nameServer).routes()
	c.ask("unknown request", 7777, "")
	c.ask("unregister", wire.Unregister, "", "clientID", "app@$", "consumerGroup", "billing$")
	c.ask("unregister: unknown client", wire.Unregister, "", "clientID", "nobody", "producerGroup", "nobody")
	c.ask("consumers: offline", wire.ConsumerList, "", "consumerGroup", "billing$")
	c.ask("connections: offline", wire.ConsumerConnections, "", "consumerGroup", "billing$")
	return c.noted
}

func withFields(fields []string, more ...string) []string { return slices.Concat(fields, more) }

func encodeProperties(pairs ...string) (run string) {
	for pair := range slices.Chunk(pairs, 2) {
		run = string(message.AppendProperty([]byte(run), pair[0], pair[1]))
	}
	return run
}

// awaitStored waits until a queue has n messages.
func (c *conversation) awaitStored(topic, queue, n string) {
	testenv.Eventually(c.t, "the messages of "+topic, func() bool {
		return c.do(wire.MaxOffset, "", "topic", topic, "queueId", queue).String("offset") == n
	})
}

func (c *conversation) heartbeats() {
	const beat = `{"clientID":"app@$","producerDataSet":[{"groupName":"pg"}],"consumerDataSet":[{"groupName":"billing$",
		"consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","consumeFromWhere":"CONSUME_FROM_FIRST_OFFSET","unitMode":false,
		"subscriptionDataSet":[{"topic":"orders$","subString":"*","expressionType":"TAG","subVersion":5,"tagsSet":[],"codeSet":[]}]}]}`
	c.ask("heartbeat", wire.Heartbeat, beat)
	c.ask("heartbeat: repeated", wire.Heartbeat, beat)
	c.ask("heartbeat: producer", wire.Heartbeat, `{"clientID":"app@$","producerDataSet":[{"groupName":"pg"}],"consumerDataSet":[]}`)
	c.ask("consumers", wire.ConsumerList, "", "consumerGroup", "billing$")
	c.ask("connections", wire.ConsumerConnections, "", "consumerGroup", "billing$")
	c.ask("group: create", wire.UpdateGroup, `{"groupName":"disabled$","consumeEnable":false}`)
	c.do(wire.UpdateGroup, `{"groupName":"offline$"}`)
	const check = `{"clientId":"app@$","group":"billing$","subscriptionData":{"topic":"orders$","expressionType":"SQL92","subString":%q}}`
	c.ask("check filter", wire.CheckClientConfig, fmt.Sprintf(check, "a > 1"))
	c.ask("check filter: invalid", wire.CheckClientConfig, fmt.Sprintf(check, "a >"))
}

// sends leaves two messages in queue 0 of the topic orders, a batch in queue 1, and none in queue 3.
func (c *conversation) sends() (first *wire.Frame) {
	send := func(name string, change ...string) *wire.Frame {
		return c.ask(name, wire.SendMessageV2, "parcel", withFields(sendFields("orders$"), change...)...)
	}
	first = send("send", "h", "7", "i", encodeProperties("UNIQ_KEY", "ID1", "TAGS", "paid", "KEYS", "order-1", "WAIT", "true", "color", "red"))
	c.ask("send: long names", wire.SendMessage, "parcel", "producerGroup", "pg", "topic", "orders$", "defaultTopic", "TBW102",
		"defaultTopicQueueNums", "4", "queueId", "0", "sysFlag", "0", "bornTimestamp", "1700000000000", "flag", "0",
		"properties", encodeProperties("UNIQ_KEY", "ID2"))
	send("send: no ID", "e", "2", "i", "")
	send("send: new topic", "b", "new$")
	send("send: any queue", "b", "single$", "d", "1", "e", "-1")
	send("send: delay level", "e", "2", "i", encodeProperties("UNIQ_KEY", "ID3", "DELAY", "18"))
	timer := send("send: scheduled", "e", "2", "i", encodeProperties("UNIQ_KEY", "ID4", "TIMER_DELAY_SEC", "3600"))
	c.ask("recall", wire.RecallMessage, "", "producerGroup", "pg", "topic", "orders$", "recallHandle", timer.String("recallHandle"))
	send("send: no such topic", "b", "missing$", "c", "missing$")
	send("send: illegal topic", "b", "a b")
	send("send: system topic", "b", "SCHEDULE_TOPIC_XXXX")
	send("send: no such queue", "e", "99")
	send("send: long properties", "i", encodeProperties("long", strings.Repeat("x", 33000)))
	send("send: malformed time", "i", encodeProperties("TIMER_DELAY_SEC", "soon"))
	c.ask("send: long body", wire.SendMessageV2, strings.Repeat("x", 4<<20+1), sendFields("orders$")...)
	batch := func(name, queue string, ids ...string) {
		var body []byte
		for _, id := range ids {
			run := encodeProperties("UNIQ_KEY", id, "WAIT", "true")
			for _, n := range []int{22 + len(id) + len(run), 0, 0, 0, len(id)} {
				body = binary.BigEndian.AppendUint32(body, uint32(n))
			}
			body = append(binary.BigEndian.AppendUint16(append(body, id...), uint16(len(run))), run...)
		}
		c.ask(name, wire.SendBatch, string(body), sendFields("orders$", "e", queue, "m", "true", "i", encodeProperties("UNIQ_KEY", "ALL", "WAIT", "true"))...)
	}
	batch("batch", "1", "B1", "B2")
	batch("batch: one message", "1", "B3")
	c.awaitStored("orders$", "1", "3")
	return first
}

func (c *conversation) pulls() {
	pull := func(name string, offset int, change ...string) {
		c.ask(name, wire.PullMessage, "", pullFields("billing$", "orders$", offset, change...)...)
	}
	pull("pull", 0)
	c.ask("pull: lite", wire.LitePull, "", pullFields("billing$", "orders$", 1, "sysFlag", "20")...)
	pull("pull: batch", 0, "queueId", "1")
	pull("pull: registered subscription", 0, "sysFlag", "0", "subVersion", "5")
	pull("pull: newer subscription", 0, "sysFlag", "0", "subVersion", "6")
	pull("pull: at the end", 2)
	pull("pull: beyond the end", 9)
	pull("pull: negative offset", -1)
	pull("pull: empty queue", 0, "queueId", "3")
	pull("pull: beyond an empty queue", 9, "queueId", "3")
	pull("pull: tag", 0, "subscription", "paid")
	pull("pull: no match", 0, "subscription", "other")
	pull("pull: SQL", 0, "subscription", "color = 'red'", "expressionType", "SQL92")
	pull("pull: invalid SQL", 0, "subscription", "color =", "expressionType", "SQL92")
	pull("pull: no such topic", 0, "topic", "missing$")
	pull("pull: no such queue", 0, "queueId", "99")
	pull("pull: closed topic", 0, "topic", "closed$")
	pull("pull: disabled group", 0, "consumerGroup", "disabled$")
	pull("pull: offline group", 0, "consumerGroup", "offline$", "sysFlag", "0")
	pull("pull: not subscribed", 0, "topic", "paid$", "sysFlag", "0")
	c.do(wire.ResetOffset, "", "topic", "orders$", "group", "billing$", "queueId", "1", "offset", "1", "timestamp", "0", "isForce", "true")
	pull("pull: after a reset", 3, "queueId", "1")
}

func (c *conversation) offsets() {
	queue := []string{"consumerGroup", "billing$", "topic", "orders$", "queueId", "0"}
	c.ask("offset: none", wire.QueryConsumerOffset, "", queue...)
	c.ask("offset: none, without zero", wire.QueryConsumerOffset, "", withFields(queue, "setZeroIfNotFound", "false")...)
	c.ask("offset: empty queue", wire.QueryConsumerOffset, "", withFields(queue, "queueId", "3")...)
	c.ask("offset: no such topic", wire.QueryConsumerOffset, "", withFields(queue, "topic", "missing$")...)
	c.ask("commit", wire.UpdateConsumerOffset, "", withFields(queue, "commitOffset", "1")...)
	c.ask("commit: no such topic", wire.UpdateConsumerOffset, "", withFields(queue, "commitOffset", "1", "topic", "missing$")...)
	c.ask("offset", wire.QueryConsumerOffset, "", queue...)
	c.ask("commit: beyond the end", wire.UpdateConsumerOffset, "", withFields(queue, "commitOffset", "99")...)
	for name, code := range map[string]int32{"max offset": wire.MaxOffset, "min offset": wire.MinOffset,
		"offset by time": wire.OffsetByTimestamp, "earliest time": wire.EarliestStoreTime} {
		c.ask(name, code, "", withFields(queue, "timestamp", "1")...)
		c.ask(name+": empty queue", code, "", withFields(queue, "timestamp", "1", "queueId", "3")...)
		c.ask(name+": no such topic", code, "", withFields(queue, "timestamp", "1", "topic", "missing$")...)
	}
	c.ask("offset by time: future", wire.OffsetByTimestamp, "", withFields(queue, "timestamp", "9000000000000")...)
}

func (c *conversation) queries(first *wire.Frame) {
	query := []string{"topic", "orders$", "maxNum", "32", "beginTimestamp", "0", "endTimestamp", "9000000000000"}
	c.await("query: key", wire.QueryMessage, withFields(query, "key", "order-1")...)
	c.await("query: ID", wire.QueryMessage, withFields(query, "key", "ID1", "_UNIQUE_KEY_QUERY", "true")...)
	c.ask("query: no match", wire.QueryMessage, "", withFields(query, "key", "other")...)
	c.ask("view", wire.ViewMessage, "", "topic", "orders$", "offset", positionOf(c.t, first.String("msgId")))
	c.ask("view: no such message", wire.ViewMessage, "", "topic", "orders$", "offset", "99999999999")
	c.ask("groups of a topic", wire.TopicConsumeByWho, "", "topic", "new$")
}

func (c *conversation) sendBacks(first *wire.Frame) {
	back := []string{"group", "billing$", "offset", positionOf(c.t, first.String("msgId")), "delayLevel", "18", "originMsgId", "ID1", "originTopic", "orders$",
		"unitMode", "false", "maxReconsumeTimes", "16"}
	c.ask("send back", wire.SendMessageBack, "", back...)
	c.ask("send back: no such message", wire.SendMessageBack, "", withFields(back, "offset", "99999999999")...)
	c.ask("send back: new group", wire.SendMessageBack, "", withFields(back, "group", "unseen$")...)
	c.ask("send back: give up", wire.SendMessageBack, "", withFields(back, "group", "offline$", "delayLevel", "-1")...)
	c.await("pull: dead letter", wire.PullMessage, pullFields("billing$", "%DLQ%offline$", 0)...)
	c.ask("send: to the retry topic", wire.SendMessageV2, "parcel", sendFields("%RETRY%billing$", "j", "17", "l", "16")...)
	c.await("pull: dead letter of a client", wire.PullMessage, pullFields("billing$", "%DLQ%billing$", 0)...)
}

func (c *conversation) transactions() {
	half := func() []string {
		sent := c.ask("send: half message", wire.SendMessageV2, "parcel", sendFields("paid$", "f", "4",
			"i", encodeProperties("UNIQ_KEY", "TX", "TRAN_MSG", "true", "PGROUP", "pg"))...)
		return []string{"topic", "paid$", "producerGroup", "pg", "tranStateTableOffset", sent.String("queueOffset"),
			"commitLogOffset", positionOf(c.t, sent.String("msgId")), "msgId", "TX", "transactionId", "TX", "fromTransactionCheck", "false"}
	}
	end := func(name string, of []string, decision string, change ...string) {
		c.ask(name, wire.EndTransaction, "", slices.Concat(of, []string{"commitOrRollback", decision}, change)...)
	}
	committed := half()
	end("end: other group", committed, "8", "producerGroup", "other")
	end("end: other offset", committed, "8", "tranStateTableOffset", "999999")
	end("end: no such message", committed, "8", "commitLogOffset", "99999999999")
	end("end: commit", committed, "8")
	end("end: rollback", half(), "12")
	c.await("pull: committed", wire.PullMessage, pullFields("billing$", "paid$", 0)...)
}

func (c *conversation) pops() {
	for range 3 {
		c.do(wire.SendMessageV2, "parcel", sendFields("popped$")...)
	}
	c.awaitStored("popped$", "0", "3")
	queue := []string{"consumerGroup", "billing$", "topic", "popped$", "queueId", "0"}
	request := withFields(queue, "maxMsgNums", "2", "invisibleTime", "60000", "pollTime", "0", "initMode", "0", "order", "false",
		"bornTime", fmt.Sprint(time.Now().UnixMilli()), "expType", "TAG", "exp", "*")
	pop := func(name string, change ...string) *wire.Frame {
		return c.ask(name, wire.PopMessage, "", withFields(request, change...)...)
	}
	c.ask("notification", wire.Notification, "", request...)
	f := pop("pop")
	handle := fmt.Sprintf("0 %s 60000 %s 0 broker-a 0", f.String("popTime"), f.String("reviveQid"))
	leased := withFields(queue, "extraInfo", handle+" 0", "offset", "0")
	c.ask("ack", wire.AckMessage, "", leased...)
	c.ask("ack: repeated", wire.AckMessage, "", leased...)
	c.ask("invisible time", wire.ChangeInvisibleTime, "", withFields(queue, "extraInfo", handle+" 1", "offset", "1", "invisibleTime", "90000")...)
	for name, code := range map[string]int32{"ack": wire.AckMessage, "invisible time": wire.ChangeInvisibleTime} {
		for mistake, change := range map[string][]string{"no such topic": {"topic", "missing$"}, "no such queue": {"queueId", "99"},
			"no such offset": {"offset", "99"}} {
			c.ask(name+": "+mistake, code, "", slices.Concat(leased, []string{"invisibleTime", "90000"}, change)...)
		}
	}
	pop("pop: any queue", "queueId", "-1")
	pop("pop: nothing")
	pop("pop: ordered", "consumerGroup", "offline$", "order", "true")
	pop("pop: no such topic", "topic", "missing$")
	pop("pop: no such queue", "queueId", "99")
	pop("pop: closed topic", "topic", "closed$")
	pop("pop: disabled group", "consumerGroup", "disabled$")
	pop("pop: too many", "maxMsgNums", "33")
	pop("pop: invalid SQL", "expType", "SQL92", "exp", "color =")
	pop("pop: late", "bornTime", "1")
	c.ask("assignment", wire.QueryAssignment, `{"topic":"single$","consumerGroup":"billing$","clientId":"app@$","strategyName":"AVG","messageModel":"CLUSTERING"}`)
}

func (c *conversation) locks() {
	const request = `{"consumerGroup":"billing$","clientId":%q,"mqSet":[{"topic":"orders$","brokerName":"broker-a","queueId":0}]}`
	c.ask("lock", wire.LockBatch, fmt.Sprintf(request, "app@$"))
	c.ask("lock: held by another", wire.LockBatch, fmt.Sprintf(request, "other"))
	c.ask("unlock", wire.UnlockBatch, fmt.Sprintf(request, "app@$"))
}

func (c *conversation) routes() {
	c.await("route", wire.RouteInfo, "topic", "orders$")
	c.await("route: created by a send", wire.RouteInfo, "topic", "new$")
	c.await("route: retry topic", wire.RouteInfo, "topic", "%RETRY%billing$")
	c.ask("route: template", wire.RouteInfo, "", "topic", "TBW102")
	c.ask("route: no such topic", wire.RouteInfo, "", "topic", "missing$")
	c.ask("cluster", wire.ClusterInfo, "")
}
