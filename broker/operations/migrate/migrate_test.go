package migrate

import (
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
)

var epoch = time.Unix(1_800_000_000, 0)

func after(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }

// codeOf returns the code of a note that is an error, or "" for nil.
func codeOf(err error) string {
	if err == nil {
		return ""
	}
	return noteOf(err).Code
}

// codes lists notes, and marks the blockers with an exclamation mark.
func codes(notes []note) string {
	var all []string
	for _, n := range notes {
		all = append(all, n.Code+map[bool]string{true: "!"}[n.blocks()])
	}
	return strings.Join(all, " ")
}

func TestEveryNoteHasAText(t *testing.T) {
	texts, err := os.ReadFile("../../../diagnostics/catalog/migration.yaml")
	files, _ := filepath.Glob("*.go")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, name := range files {
		code, _ := os.ReadFile(name)
		for _, m := range regexp.MustCompile(`\b(?:info|warning|blocker)\("([a-z-]+)"`).FindAllStringSubmatch(string(code), -1) {
			if !strings.Contains(string(texts), "\n"+m[1]+":\n") {
				t.Errorf("%s: %s has no text", name, m[1])
			}
		}
	}
}

func TestDivide(t *testing.T) {
	for _, c := range []struct {
		wanted, share int
		open          map[string]int32
	}{{1, 11, map[string]int32{"a": 1}}, {25, 27, map[string]int32{"a": 2, "b": 1}}, {99, 43, map[string]int32{"a": 4, "b": 2}}} {
		if open, share := divide(c.wanted, 8, map[string]int32{"a": 4, "b": 2}); share != c.share || !maps.Equal(open, c.open) {
			t.Errorf("%d%%: got %v and %d%%, want %v and %d%%", c.wanted, open, share, c.open, c.share)
		}
	}
}

func TestAnnounced(t *testing.T) {
	for _, c := range []struct {
		topic
		queues int32
	}{
		{topic{}, 0}, {topic{Open: true}, 4},
		{topic{Open: true, Limits: map[string]int32{"a": 1}}, 1}, {topic{Open: true, Limits: map[string]int32{"b": 1}}, 0},
		{topic{Open: true, Ordered: true, Home: "a"}, 4}, {topic{Open: true, Ordered: true, Home: "b"}, 0},
	} {
		got := c.announced("a", catalog.NewTopic("t", 4))
		if got.TakesSends() != (c.queues > 0) || got.TakesSends() && got.WriteQueues != c.queues || got.ReadQueues != 4 || got.Perm&catalog.PermRead == 0 {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func timerRecord(body, id, due string, more ...string) message.View {
	host := netip.MustParseAddrPort("127.0.0.1:1")
	d := message.Draft{Topic: []byte(timer.WheelTopic), Body: []byte(body), BornHost: host, StoreHost: host}
	for p := range slices.Chunk(append(more, message.PropRealTopic, "t", message.PropUniqKey, id, message.PropTimerOutMillis, due), 2) {
		d.Properties = message.AppendProperty(d.Properties, p[0], p[1])
	}
	return message.Append(nil, &d)
}

func TestEachTimer(t *testing.T) {
	log := []message.View{
		timerRecord("delivered", "A", "50"),
		timerRecord("rolled", "B", "200"), timerRecord("rolled", "B", "200", "TIMER_ROLL_TIMES", "1"),
		timerRecord("recalled", "C", "200"), timerRecord("0", "C", "200", message.PropTimerDelUniqKey, "t+C"),
		timerRecord("canceled", "D", "200"), timerRecord("0", "X", "200", message.PropTimerDelUniqKey, "D"),
		timerRecord("later", "D", "300"),
		timerRecord("twin 1", "E", "200"), timerRecord("twin 2", "E", "200"),
	}
	got := map[string]int32{}
	err := eachTimer(func(f func(message.View) error) error {
		for _, v := range log {
			if err := f(v); err != nil {
				return err
			}
		}
		return nil
	}, wheel{100, 1}, func(h *held) error { got[string(h.Body())] += h.uncopied.Load(); return nil })
	if want := map[string]int32{"rolled": 1, "later": 1, "twin 1": 2, "twin 2": 2}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestCopyKeepsItsDueTime(t *testing.T) {
	h := held{View: timerRecord("body", "A", "200", message.PropTimerDelaySec, "60", "color", "red"), due: 200}
	d, _ := h.copyFrom("old")
	_, origin := h.marks("old")
	want := map[string]string{"color": "red", message.PropUniqKey: "A", message.PropTimerDeliverMillis: "1200", propCarried: origin}
	if got := message.PropertyMap(d.Properties); string(d.Topic) != "t" || !maps.Equal(got, want) {
		t.Errorf("got topic %s with %v", d.Topic, got)
	}
	if h.View = timerRecord("body", "A", "200", message.PropTimerDeliverMillis, "989"); h.requestedTime() != 989 {
		t.Errorf("a message that is due at 989 is copied for %d", h.requestedTime())
	}
}

func TestParseReport(t *testing.T) {
	for _, key := range []string{`{"brokerName":"b","queueId":1,"topic":"t"}`, `"{\"brokerName\":\"b\",\"queueId\":1,\"topic\":\"t\"}"`} {
		r := parseReport([]byte(`{"mqTable":{` + key + `:{"cachedMsgCount":0,"commitOffset":7}},"properties":{"PROP_CONSUMEORDERLY":"true"}}`))
		if !r.ordered || r.offsets[service.QueueKey{Topic: "t", Broker: "b", QueueID: 1}] != 7 {
			t.Errorf("%s: got %+v", key, r)
		}
	}
	if parseReport([]byte("{}")).orderKnown {
		t.Error("an empty report proves the order")
	}
}

func TestSwitchedOffTimerIsCopiedOnceAndNotCanceled(t *testing.T) {
	h := held{View: timerRecord("body", "A", "200"), due: 200, uncopied: new(atomic.Int32), stuck: true}
	if l := limitsOf(nil, time.Hour, epoch); h.class(true) != stuck || !l.wants(stuck, h.due, epoch) {
		t.Errorf("it has the class %d, or is left to its broker", h.class(true))
	}
	d, _ := h.copyFrom("old")
	if at, _ := strconv.ParseInt(message.PropertyMap(d.Properties)[message.PropTimerDeliverMillis], 10, 64); at <= time.Now().UnixMilli() {
		t.Errorf("the copy is due at %d, so a second carry would not find it", at)
	}
}
