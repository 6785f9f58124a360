package integration

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// testdata/released is what the first release, 6546c8c, wrote and said: a data folder after a minute of demo traffic,
// ended by kill -9, and what its API and its broker said of that folder. To write the second again:
//
//	CONTRAIL_BINARY=…/contrail-of-6546c8c go test ./test/integration -run TestWhatTheReleaseStored -say
var say = flag.Bool("say", false, "write down what the program says of the released data")

const (
	releasedData = "testdata/released/data.tar.gz"
	releasedSaid = "testdata/released/said.txt"
	// releasedMetrics are names and types of the metrics that the release has without clients.
	releasedMetrics = "testdata/released/metrics.txt"
	// releasedEnd is when the folder was written last, ms. What is stored later follows from it: retries, messages that
	// have become due.
	releasedEnd = 1798089532537
)

// TestWhatTheReleaseStoredIsThere: today's program opens it, and says all that the release said.
func TestWhatTheReleaseStoredIsThere(t *testing.T) {
	p := Start(t, Options{Trail: "embedded", Data: releasedData, Extra: "access: {mode: observe}\n"})
	if *say {
		time.Sleep(30 * time.Second) // what is due comes, the trail follows
		err := os.WriteFile(releasedSaid, []byte(strings.Join(released(t, p), "\n")+"\n"), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(releasedSaid)
	if err != nil {
		t.Fatal(err)
	}
	metrics, err := os.ReadFile(releasedMetrics)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(b)+string(metrics)), "\n")
	if len(want) < 1000 {
		t.Fatalf("%d lines in %s and %s", len(want), releasedSaid, releasedMetrics)
	}
	var missing []string
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		missing = want
		got := released(t, p)
		missing = slices.DeleteFunc(slices.Clone(want), func(l string) bool {
			_, found := slices.BinarySearch(got, l)
			return found
		})
		if len(missing) == 0 {
			return
		}
	}
	t.Errorf("%d of %d lines are missing: %q", len(missing), len(want), missing[:min(len(missing), 20)])
}

// released are lines about what is there, sorted.
func released(t *testing.T, p *Process) (lines []string) {
	tell := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	type object = map[string]any
	get := func(path string) (o object) {
		a, err := http.Get("http://" + p.Console + "/api/v1/" + path)
		if err != nil {
			return nil // it begins to listen in a moment
		}
		defer a.Body.Close()
		_ = json.NewDecoder(a.Body).Decode(&o)
		return o
	}
	each := func(o object, name string, do func(object)) {
		all, _ := o[name].([]any)
		for _, v := range all {
			do(v.(object))
		}
	}
	each(get("access"), "users", func(u object) {
		tell("user %v super %v disabled %v", u["name"], u["super"], u["disabled"])
		each(u, "policies", func(r object) {
			tell("user %v %v %v deny %v", u["name"], r["resource"], r["actions"],
				r["deny"])
		})
	})
	each(get("topics"), "topics", func(topic object) {
		if topic["system"] == true {
			return
		}
		name := fmt.Sprint(topic["name"])
		tell("topic %s perm %v queues %v %v", name, topic["perm"], topic["readQueues"], topic["writeQueues"])
		each(get("topics/"+url.PathEscape(name)), "queues", func(q object) {
			id := int32(q["id"].(float64))
			tell("queue %s/%d: %s", name, id, stored(t, p.Broker, name, id))
		})
		each(get(fmt.Sprintf("messages?limit=500&from=%d&to=%d&topic=%s", int64(releasedEnd-10*60_000)*1000,
			int64(releasedEnd)*1000, url.QueryEscape(name))), "messages", func(m object) {
			tell("trail %s %v tag %v keys %v %v bytes of %v at %.0f", name, m["id"], m["tag"], m["keys"],
				m["bodyBytes"],
				m["producerGroup"], m["appendedMicros"])
		})
	})
	each(get("groups"), "groups", func(g object) {
		name := fmt.Sprint(g["name"])
		tell("group %s retries %v", name, g["retryMaxTimes"])
		if g["system"] == true {
			return
		}
		each(get("groups/"+url.PathEscape(name)), "queues", func(q object) {
			tell("group %s is at %v of %v/%v", name, q["committed"], q["topic"], q["queueId"])
		})
		each(get("dead-letters/"+url.PathEscape(name)), "letters", func(l object) {
			tell("dead letter %v of %s: %v %v %v, %v attempts, %v", l["offset"], name, l["topic"], l["keys"], l["tags"],
				l["attempts"], l["originMessage"])
		})
	})
	each(get("transactions"), "halves", func(h object) {
		tell("open transaction %v of %v to %v", h["keys"], h["producerGroup"], h["topic"])
	})
	if !*say {
		for l := range strings.Lines(metricsOf(p)) {
			if rest, ok := strings.CutPrefix(l, "# TYPE "); ok {
				tell("metric %s", strings.TrimSpace(rest))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func metricsOf(p *Process) string {
	a, err := http.Get("http://" + p.Console + "/metrics")
	if err != nil {
		return ""
	}
	defer a.Body.Close()
	b, _ := io.ReadAll(a.Body)
	return string(b)
}

// stored is the first offset of a queue, and how many messages it had then with a hash of all of them.
func stored(t *testing.T, broker, topic string, queue int32) string {
	c := rpc.Client{Addr: broker, Timeout: 10 * time.Second}
	defer c.Close()
	n, all, first := 0, sha256.New(), int64(-1)
	for next := int64(0); ; {
		a, err := c.Do(wire.PullMessage, []rpc.Field{{Name: "consumerGroup", Value: "reader"},
			{Name: "topic", Value: topic}, {Name: "queueId", Value: strconv.Itoa(int(queue))},
			{Name: "queueOffset", Value: strconv.FormatInt(next, 10)}, {Name: "maxMsgNums", Value: "32"},
			{Name: "sysFlag", Value: "4"}, {Name: "commitOffset", Value: "0"},
			{Name: "suspendTimeoutMillis", Value: "0"}, {Name: "subscription", Value: "*"},
			{Name: "subVersion", Value: "0"}}, nil)
		if err != nil {
			t.Fatalf("%s/%d at %d: %v", topic, queue, next, err)
		}
		if a.Code != 0 {
			return fmt.Sprintf("from %d, %d messages, %x", first, n, all.Sum(nil)[:8])
		}
		for rest := bytes.Clone(a.Body); len(rest) > 0; {
			v, err := message.Parse(rest)
			if err != nil {
				t.Fatalf("%s/%d at %d: %v", topic, queue, next, err)
			}
			rest, next = rest[len(v):], v.QueueOffset()+1
			if first < 0 {
				first = v.QueueOffset()
			}
			if v.StoreTime() <= releasedEnd {
				n++
				all.Write(v)
			}
		}
	}
}
