package remoting

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A longMessage is one with the longest properties that the broker accepts.
type longMessage struct {
	*client
	broker, value string
}

func sendLong(t *testing.T, sysFlag string, properties ...string) (m longMessage, sent *wire.Frame) {
	t.Parallel()
	b := start(t)
	m.client, m.broker = b.client(), b.server.Addr().String()
	m.ok(wire.UpdateGroup, `{"groupName":"g","consumeEnable":true,"retryQueueNums":1,"retryMaxTimes":1}`)
	for n := 32700; ; n-- {
		m.value = strings.Repeat("x", n)
		run := encodeProperties(withFields(properties, "UNIQ_KEY", "ID", "long", m.value)...)
		if sent = m.do(wire.SendMessageV2, "parcel", sendFields("orders", "f", sysFlag, "i", run)...); sent.Code == 0 {
			return m, sent
		}
	}
}

// receive repeats a request until it returns the message, which Java must be able to decode. MessageDecoder.decode reads the length of
// the properties with getShort.
func (m longMessage) receive(code int32, fields ...string) message.View {
	m.t.Helper()
	var body []byte
	testenv.Eventually(m.t, fmt.Sprint(fields), func() bool {
		body = m.do(code, "", fields...).Body
		return len(body) > 0
	})
	v := views(m.t, body)[0]
	if run := v.Properties(); len(run) > math.MaxInt16 || string(message.Property(run, "long")) != m.value {
		m.t.Fatalf("%v: got %d bytes of properties: %.40q", fields, len(run), message.PropertyMap(run))
	}
	return append(message.View(nil), v...)
}

func (m longMessage) pull(topic string, offset int) message.View {
	m.t.Helper()
	return m.receive(wire.PullMessage, pullFields("g", topic, offset)...)
}

func (m longMessage) sendBack(v message.View) {
	m.t.Helper()
	m.ok(wire.SendMessageBack, "", "group", "g", "offset", fmt.Sprint(v.Position()), "delayLevel", "1")
}

func TestLongPropertiesAreSentBackAndResent(t *testing.T) {
	m, _ := sendLong(t, "0")
	m.sendBack(m.pull("orders", 0))
	retry := m.pull("%RETRY%g", 0)
	if origin := message.Property(retry.Properties(), message.PropRetryTopic); string(origin) != "orders" {
		t.Errorf("the retry is from topic %q", origin)
	}
	m.sendBack(retry)
	m.pull("%DLQ%g", 0)
	m.ok(wire.ResendDeadLetter, "", "consumerGroup", "g", "offset", "0")
	m.sendBack(m.pull("%RETRY%g", 1))
}

func TestLongPropertiesAreConsumedDirectly(t *testing.T) {
	m, _ := sendLong(t, "0")
	m.sendBack(m.pull("orders", 0))
	retry := m.pull("%RETRY%g", 0)
	consumer := startFakeClient(t, m.broker, respondWith(&fakeResponse{body: "{}"}))
	consumer.do(wire.Heartbeat, heartbeatBody("one", "g", "orders"))
	id := message.AppendOffsetID(nil, retry.StoreHost(), retry.Position())
	m.ok(wire.ConsumeDirectly, "", "consumerGroup", "g", "clientId", "one", "topic", "orders", "msgId", string(id))
	if run := views(t, consumer.received(wire.ConsumeDirectly).Body)[0].Properties(); len(run) > math.MaxInt16 {
		t.Errorf("the consumer got %d bytes of properties", len(run))
	}
}

// A promotion and a migration send a stored message again, with an ID, a due time or a mark that it did not have.
func TestLongPropertiesAreCarriedOver(t *testing.T) {
	m, _ := sendLong(t, "0")
	run := encodeProperties("long", m.value, "UNIQ_KEY", strings.Repeat("A", 32))
	if f := m.do(wire.SendMessageV2, "parcel", sendFields("orders", "i", run)...); f.Code == 0 {
		t.Error("an application may exceed the limit")
	}
	for i, producer := range []string{entry.ResendProducer, entry.MigrationProducer} {
		m.ok(wire.SendMessageV2, "parcel", sendFields("orders", "a", producer, "i", run)...)
		m.pull("orders", 1+i)
	}
}

func TestLongPropertiesAreRevived(t *testing.T) {
	m, _ := sendLong(t, "0")
	for range 2 {
		m.receive(wire.PopMessage, "consumerGroup", "g", "topic", "orders", "queueId", "-1", "maxMsgNums", "1", "invisibleTime", "100",
			"bornTime", fmt.Sprint(time.Now().Add(time.Minute).UnixMilli()))
	}
	m.pull("%DLQ%g", 0)
}

// An ordered Java consumer gives a message up by sending it to the retry topic, with these properties added.
func TestLongPropertiesAreGivenUpByAClient(t *testing.T) {
	m, sent := sendLong(t, "0")
	added := encodeProperties("ORIGIN_MESSAGE_ID", sent.String("msgId"), "RETRY_TOPIC", "orders", "RECONSUME_TIME", "2",
		"MAX_RECONSUME_TIMES", "1", "DELAY", "4", "MIN_OFFSET", "0", "MAX_OFFSET", "1")
	m.ok(wire.SendMessageV2, "parcel", sendFields("%RETRY%g", "i", string(m.pull("orders", 0).Properties())+added)...)
	m.pull("%DLQ%g", 0)
}

func TestLongPropertiesOfADelayedTransaction(t *testing.T) {
	m, sent := sendLong(t, "4", "TRAN_MSG", "true", "PGROUP", "pg", "DELAY", "1")
	m.ok(wire.EndTransaction, "", "producerGroup", "pg", "tranStateTableOffset", sent.String("queueOffset"),
		"commitLogOffset", positionOf(t, sent.String("msgId")), "commitOrRollback", "8")
	m.sendBack(m.pull("orders", 0))
	m.pull("%RETRY%g", 0)
}
