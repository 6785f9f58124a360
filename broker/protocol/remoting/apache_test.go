package remoting

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// apacheResponses holds what Apache RocketMQ 5.5.0 responded to the requests in apache_requests_test.go. To record it again, start
// its name server and a broker on their default ports, with brokerName=broker-a and enablePropertyFilter and
// recallMessageEnable set to true, and run
//
//	go test ./broker/protocol/remoting -run TestApacheResponses -apache 127.0.0.1
const apacheResponses = "testdata/apache-5.5.0.json"

var apacheHost = flag.String("apache", "", "record the responses of the Apache RocketMQ servers on this host")

// A transcript holds the fields of each response, by the name of its request.
type transcript map[string]map[string]string

// TestApacheResponses compares the code, the remark and each field of the header and the body with RocketMQ's.
func TestApacheResponses(t *testing.T) {
	if *apacheHost != "" {
		recordApache(t)
	}
	var want transcript
	text, err := os.ReadFile(apacheResponses)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	for name, encoding := range map[string]uint8{"JSON": wire.JSON, "binary": wire.Binary} {
		t.Run(name, func(t *testing.T) {
			b := start(t)
			compareResponses(t, want, converse(t, b.server.Addr().String(), b.startNameServer(), encoding))
		})
	}
}

func recordApache(t *testing.T) {
	got := converse(t, net.JoinHostPort(*apacheHost, "10911"), net.JoinHostPort(*apacheHost, "9876"), wire.JSON)
	text := []byte("{")
	for _, name := range slices.Sorted(maps.Keys(got)) {
		line := bytes.NewBuffer(fmt.Appendf(text, "\n%q: ", name))
		e := json.NewEncoder(line)
		e.SetEscapeHTML(false)
		if err := e.Encode(got[name]); err != nil {
			t.Fatal(err)
		}
		text = append(bytes.TrimSpace(line.Bytes()), ',')
	}
	if err := os.WriteFile(apacheResponses, append(text[:len(text)-1], "\n}\n"...), 0o644); err != nil {
		t.Fatal(err)
	}
}

func compareResponses(t *testing.T, want, got transcript) {
	if a, b := slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got)); !slices.Equal(a, b) {
		t.Fatalf("the recording has the requests %q, but the test sends %q", a, b)
	}
	used := map[int]bool{}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		fields := maps.Clone(want[name])
		maps.Copy(fields, got[name])
		if want[name]["code"] != got[name]["code"] {
			fields = map[string]string{"code": ""} // the other fields follow from it
		}
		for _, field := range slices.Sorted(maps.Keys(fields)) {
			theirs, ours := valueOf(want[name], field), valueOf(got[name], field)
			if ours == theirs || field == "remark" && want[name]["code"] != "0" && extendsRemark(ours, theirs) {
				continue
			}
			i := slices.IndexFunc(deliberate, func(d difference) bool { return d.covers(name, field, ours) })
			if i < 0 {
				t.Errorf("%s: %s is %.200q, but RocketMQ has %.200q", name, field, ours, theirs)
			}
			used[i] = true
		}
	}
	for i, d := range deliberate {
		if !used[i] {
			t.Errorf("%+v is no difference", d)
		}
	}
}

const absent = "(absent)"

func valueOf(fields map[string]string, name string) string {
	if value, ok := fields[name]; ok {
		return value
	}
	return absent
}

// extendsRemark reports whether the remark of an error starts with RocketMQ's, apart from its link to the FAQ. Contrail often adds details.
func extendsRemark(ours, theirs string) bool {
	theirs, _, _ = strings.Cut(theirs, "\nSee http")
	return strings.HasPrefix(ours, strings.TrimRight(theirs, " ."))
}

// A difference has regular expressions for the names of requests, for their fields, and for Contrail's value.
type difference struct{ requests, fields, ours string }

func (d difference) covers(request, field, ours string) bool {
	matches := func(pattern, s string) bool { return regexp.MustCompile("^(?s:" + pattern + ")$").MatchString(s) }
	return matches(d.requests, request) && matches(d.fields, field) && matches(d.ours, ours)
}

// startNameServer starts a name server that has the broker's routes, and returns its address.
func (b *broker) startNameServer() string {
	names, err := namesrv.Start(namesrv.Options{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = names.Shutdown(context.Background()) })
	b.svc.Admin.OnTopicChange(func(...string) {
		m := namesrv.Member{Cluster: "DefaultCluster", Broker: "broker-a", Addr: b.server.Addr().String()}
		if err := names.Register(m, b.svc.Admin.Topics()); err != nil {
			b.t.Error(err)
		}
	})
	return names.Addr().String()
}

// A conversation sends requests as a Java client does, and notes the responses.
type conversation struct {
	t        *testing.T
	conn     net.Conn
	encoding uint8
	opaque   int32
	run      string // replaces "$" in requests, so that a broker can be recorded more than once
	noted    transcript
}

func (c *conversation) dial(addr string) *conversation {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	other := *c
	other.conn = conn
	return &other
}

// do sends a request. Of fields with the same name, the last counts.
func (c *conversation) do(code int32, body string, fields ...string) *wire.Frame {
	c.t.Helper()
	c.opaque++
	w := wire.Request(nil, c.encoding, c.opaque, code)
	w.SetLanguage(wire.LanguageJava)
	header := map[string]string{}
	for pair := range slices.Chunk(fields, 2) {
		header[pair[0]] = strings.ReplaceAll(pair[1], "$", c.run)
	}
	for name, value := range header {
		w.String(name, value)
	}
	if strings.HasPrefix(body, "{") {
		body = strings.ReplaceAll(body, "$", c.run)
	}
	_ = c.conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := c.conn.Write(append(w.End(len(body)), body...)); err != nil {
		c.t.Fatal(err)
	}
	for {
		f := new(wire.Frame)
		if _, err := rpc.ReadFrame(c.conn, f, nil); err != nil {
			c.t.Fatalf("request %d: %v", code, err)
		}
		if f.Response() {
			return f
		}
	}
}

// ask is like do, and notes the response under a name.
func (c *conversation) ask(name string, code int32, body string, fields ...string) *wire.Frame {
	c.t.Helper()
	f := c.do(code, body, fields...)
	c.note(name, f)
	return f
}

// await repeats a request until it succeeds, because RocketMQ indexes messages and registers topics in the background.
func (c *conversation) await(name string, code int32, fields ...string) (f *wire.Frame) {
	c.t.Helper()
	testenv.Eventually(c.t, name, func() bool {
		f = c.do(code, "", fields...)
		return f.Code == 0
	})
	c.note(name, f)
	return f
}

func (c *conversation) note(name string, f *wire.Frame) {
	fields := map[string]string{"code": fmt.Sprint(f.Code)}
	if len(f.Remark) > 0 {
		fields["remark"] = string(f.Remark)
	}
	for _, field := range f.Fields {
		fields["header."+string(field.Name)] = string(field.Value)
	}
	if bytes.HasPrefix(f.Body, []byte("{")) {
		var body any
		if err := json.Unmarshal(unquotedKey.ReplaceAll(f.Body, []byte(`$1"$2":`)), &body); err != nil {
			c.t.Fatalf("%s: %v in %s", name, err, f.Body)
		}
		flatten(fields, "body", body)
	} else {
		c.noteMessages(fields, f.Body)
	}
	c.noted[name] = map[string]string{}
	for field, value := range fields {
		c.noted[name][strings.ReplaceAll(field, c.run, "$")] = c.generalize(field, value)
	}
}

var unquotedKey = regexp.MustCompile(`([{,])(\d+):`)

func flatten(into map[string]string, path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		into[path] = "object"
		for key, item := range v {
			flatten(into, path+"."+key, item)
		}
	case []any:
		into[path] = "list"
		for i, item := range v {
			flatten(into, path+"."+strconv.Itoa(i), item)
		}
	default:
		text, _ := json.Marshal(v)
		into[path] = string(text)
	}
}

// noteMessages notes the number of messages in a body, and the fields of the first one.
func (c *conversation) noteMessages(into map[string]string, body []byte) {
	for n := 1; len(body) > 0; n++ {
		v, err := message.Parse(body)
		if err != nil {
			c.t.Fatal(err)
		}
		body, into["messages"] = body[len(v):], strconv.Itoa(n)
		if n > 1 {
			continue
		}
		for name, value := range map[string]any{"magic": v.Magic(), "crc": v.BodyCRC(), "queueId": v.QueueID(), "flag": v.Flag(),
			"queueOffset": v.QueueOffset(), "sysFlag": v.SysFlag(), "bornTime": v.BornTime(), "bornHost": v.BornHost(),
			"storeTime": v.StoreTime(), "storeHost": v.StoreHost(), "reconsumeTimes": v.ReconsumeTimes(),
			"preparedOffset": v.PreparedOffset(), "body": string(v.Body()), "topic": string(v.Topic())} {
			into["message."+name] = fmt.Sprint(value)
		}
		for name, value := range message.PropertyMap(v.Properties()) {
			into["property."+name] = value
		}
	}
}

// variable lists the forms of the values that differ from run to run.
var variable = []struct {
	form *regexp.Regexp
	name string
}{
	{regexp.MustCompile(`\b[0-9A-F]{32}\b`), "OFFSET_ID"},
	{regexp.MustCompile(`\b1\d{12}\b`), "MILLIS"},
	{regexp.MustCompile(`\d+\.\d+\.\d+\.\d+:\d+`), "ADDRESS"},
}

// variableField matches the fields whose values depend on the broker's history.
var variableField = regexp.MustCompile(`(recallHandle|reviveQid|indexLastUpdate.*)$`)

func (c *conversation) generalize(field, value string) string {
	if variableField.MatchString(field) && value != "" {
		return "ANY"
	}
	value = strings.ReplaceAll(value, c.run, "$")
	for _, v := range variable {
		value = v.form.ReplaceAllString(value, v.name)
	}
	if parts := strings.Split(value, " "); field == "property."+message.PropPopCheckpoint && len(parts) > 3 {
		parts[3] = "ANY" // the revive queue
		return strings.Join(parts, " ")
	}
	return value
}
