package clickhouse

import (
	"fmt"
	"hash/crc32"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func newHasher(key string) *trail.IDHasher {
	h, err := trail.NewIDHasher([]byte(key))
	if err != nil {
		panic(err)
	}
	return h
}

var testHasher = newHasher("0123456789abcdef")

// testIndex indexes all topics but "private".
type testIndex struct{ hasher *trail.IDHasher }

func (x testIndex) Hasher() *trail.IDHasher { return x.hasher }

func (testIndex) RuleAt(topic string, _ int64) *businessid.Rule {
	if topic == "private" {
		return businessid.Off
	}
	return businessid.Auto
}

// writeBodies derives and stores messages, as a node with some hash key does.
func writeBodies(t *testing.T, s *Reader, h *trail.IDHasher, micros int64, messages ...derivetest.Message) {
	t.Helper()
	r := derivetest.NewLog().Append(micros, nil, messages...)
	write(t, s, fmt.Sprint("bodies", micros), func(b trail.Sink) {
		if err := derive.New(derive.Options{Broker: "broker-a", IDs: testIndex{h}}).Record(&r, journal.EntryTimes{}, b); err != nil {
			t.Fatal(err)
		}
	})
}

func TestSearchByBusinessID(t *testing.T) {
	s := openPooled(t)
	from := func(topic string) []string { return []string{message.PropRetryTopic, topic} }
	writeBodies(t, s, testHasher, at,
		derivetest.Message{ID: "number", Topic: "orders", Body: []byte(`{"userId":7,"orderSn":1790000000000000123}`)},
		derivetest.Message{ID: "neighbor", Topic: "orders", Body: []byte(`{"userId":7,"orderSn":1790000000000000124}`)},
		derivetest.Message{ID: "text", Topic: "bookings", Body: []byte(`{"order_no":"1790000000000000123","bizNo":"1790000000000000123"}`)},
		derivetest.Message{ID: "key", Topic: "points", Keys: "1790000000000000123", Body: []byte(`{"orderSn":"1790000000000000123"}`)},
		derivetest.Message{ID: "bare", Topic: "timeouts", Body: []byte(`1790000000000000123`)},
		derivetest.Message{ID: "dead", Topic: "%DLQ%billing", Properties: from("orders"), Body: []byte(`{"orderSn":1790000000000000123}`)},
		derivetest.Message{ID: "off", Topic: "private", Body: []byte(`{"orderSn":1790000000000000123}`)},
		derivetest.Message{ID: "off and dead", Topic: "%DLQ%billing", Properties: from("private"), Body: []byte(`{"orderSn":1790000000000000123}`)})
	hides := func(topic, field string, irregular bool) bool {
		return topic == "orders" && field == "orderSn" || field == "order_no" || irregular
	}
	for name, c := range map[string]struct {
		field string
		hides func(string, string, bool) bool
		want  []string
	}{
		"keys only":  {"", nil, []string{"key:"}},
		"everywhere": {trail.AnyField, nil, []string{"bare:(body)", "dead:orderSn", "key:", "number:orderSn", "text:order_no"}},
		"one field":  {"orderSn", nil, []string{"dead:orderSn", "number:orderSn"}},
		"masked":     {trail.AnyField, hides, []string{"key:", "text:bizNo"}},
		"its field":  {"orderSn", hides, nil},
	} {
		m, err := s.Read(trail.Scope{HidesID: c.hides}).Search(t.Context(),
			trail.Query{Key: "1790000000000000123", Field: c.field, FromMicros: at, ToMicros: at + second, Buckets: 1})
		var got []string
		for _, found := range m.Messages {
			got = append(got, found.ID+":"+found.MatchedField)
			if c.hides != nil && slices.Contains(found.IDs.Fields, "order_no") {
				t.Errorf("%s: the result has a hidden ID: %+v", name, found.IDs)
			}
		}
		slices.Sort(got)
		if err != nil || m.Answer == trail.Failed || !slices.Equal(got, c.want) || m.Histogram[0].Count != uint64(len(c.want)) {
			t.Errorf("%s: got %q and %v, want %q: %v %s", name, got, m.Histogram, c.want, err, m.Reason)
		}
	}
	// The checksum of a short body would reveal it too.
	crc := trail.BodySumOf(crc32.ChecksumIEEE([]byte("1790000000000000123")))
	l, err := s.Lifecycle(t.Context(), "bare")
	stored := count(t, s, fmt.Sprintf("SELECT count() FROM %s.messages WHERE bitOr(body_sum, 0x80000000) = %d", s.o.Database, crc))
	if err != nil || l.Messages[0].BodySum != crc || stored != 0 {
		t.Errorf("%d rows have the plain checksum %d; got %+v, %v", stored, crc, l.Messages, err)
	}
	// A hash in the row of an equal key would tell a SQL user the value in all other rows.
	if n := count(t, s, "SELECT sum(length(id_hashes)) FROM "+s.o.Database+".messages WHERE notEmpty(keys)"); n != 0 {
		t.Errorf("the message with the ID as its key has %d hashes", n)
	}
}

func TestUnindexedRanges(t *testing.T) {
	if os.Getenv(enginetest.ShardedEnv) != "" {
		t.Skip("it removes columns from one server")
	}
	const minute = 60 * second
	start := at / minute * minute
	order := func(topic string) derivetest.Message {
		return derivetest.Message{Topic: topic, Body: []byte(`{"orderId":17}`)}
	}
	o := testOptions(t)
	old := open(t, o)
	writeBodies(t, old, nil, start+5*second, order("orders"))
	for _, view := range placesViews[2:] {
		mustExec(t, old, "DROP VIEW %s.%s %s", o.Database, view, onCluster(&o))
	}
	mustExec(t, old, "ALTER TABLE %s.places DELETE WHERE hash >= %d SETTINGS mutations_sync = 2", o.Database, stateMarks)
	mustExec(t, old, "ALTER TABLE %s.messages DROP COLUMN id_hashes, DROP COLUMN id_shape SETTINGS alter_sync = 2", o.Database)

	s := open(t, o)
	writeBodies(t, s, nil, start+2*minute+second, order("of-old-node"))
	writeBodies(t, s, newHasher("another key 0123"), start+2*minute+2*second, order("of-other-key"))
	writeBodies(t, s, testHasher, start+2*minute+3*second, order("orders"), order("private"),
		derivetest.Message{Topic: "images", Body: []byte{0x89, 1}},
		derivetest.Message{Topic: trail.WheelTopic, Properties: []string{message.PropRealTopic, "carts", message.PropTimerOutMillis, "1900000000000"},
			Body: []byte(`{"note":"` + strings.Repeat("x", businessid.MaxBodyBytes) + `"}`)})
	third := func(topic string, reason businessid.State) trail.UnindexedRange {
		return trail.UnindexedRange{Topic: topic, Reason: reason, FromMicros: start + 2*minute, ToMicros: start + 3*minute}
	}
	later := []trail.UnindexedRange{third("carts", businessid.Limited), third("images", businessid.Unreadable),
		third("of-old-node", businessid.Unscanned), third("of-other-key", businessid.Unscanned), third("private", businessid.Disabled)}
	before := trail.UnindexedRange{Reason: businessid.Unscanned, FromMicros: start, ToMicros: start + 6*second}
	team := s.Read(trail.Scope{Names: func() *trail.Restriction { return &trail.Restriction{Topics: []string{"images"}} }})
	for name, c := range map[string]struct {
		s     *Reader
		topic string
		from  int64
		want  []trail.UnindexedRange
	}{
		"all":               {s, "", start, append([]trail.UnindexedRange{before}, later...)},
		"since the upgrade": {s, "", start + 6*second, later},
		"an old topic":      {s, "orders", start, []trail.UnindexedRange{{Topic: "orders", Reason: businessid.Unscanned, FromMicros: start + 5*second, ToMicros: start + 5*second + 1}}},
		"a new topic":       {s, "payments", start, nil},
		"a team":            {team, "", start, []trail.UnindexedRange{before, later[1]}},
	} {
		got, err := c.s.Unindexed(t.Context(), c.topic, c.from, start+10*minute)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v\n got %+v\nwant %+v", name, err, got, c.want)
		}
	}
}
