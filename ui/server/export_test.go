package server

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// The json format has the 14 fields of Huawei Cloud's export.
func TestExportHuaweiFormat(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(2, "broker-a")}
	c := newConsole(t, withOperator(o))
	raw := newMessage("%DLQ%billing", 0, []byte("né"), []string{"region", "eu"})
	message.Place(raw, 0, 1, 1001, 1_700_000_000_005)
	c.broker.stored[1001] = raw
	var all []map[string]any
	w := c.get(t, "/api/v1/dead-letters/billing/export?format=json")
	if err := json.Unmarshal(w.Body.Bytes(), &all); err != nil || len(all) != 2 {
		t.Fatalf("%v: %s", err, w.Body)
	}
	want := "msg_id instance_id topic store_timestamp born_timestamp reconsume_times body body_crc store_size " +
		"property_list born_host store_host queue_id queue_offset"
	for _, m := range all {
		for name := range strings.FieldsSeq(want) {
			if _, ok := m[name]; !ok || len(all[0]) != 14 {
				t.Errorf("%d fields, %s: %v", len(m), name, ok)
			}
		}
	}
	if all[0]["body"] != "né" || all[0]["born_host"] != "10.0.0.1:4000" || all[0]["queue_offset"] != 1.0 ||
		all[0]["property_list"].([]any)[0].(map[string]any)["value"] != "eu" || all[1]["body"] != "" {
		t.Errorf("%v", all)
	}
	w = c.get(t, "/api/v1/dead-letters/billing/export?format=json&key=none")
	if err := json.Unmarshal(w.Body.Bytes(), &all); err != nil || len(all) != 0 {
		t.Errorf("none: %v %q", err, w.Body)
	}
}

func TestExportXLSX(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(3, "broker-a")}
	o.letters["broker-a"][2].Keys = "=1+1"
	w := newConsole(t, withOperator(o)).get(t, "/api/v1/dead-letters/billing/export?format=xlsx")
	z, err := zip.NewReader(bytes.NewReader(w.Body.Bytes()), int64(w.Body.Len()))
	if err != nil {
		t.Fatal(err)
	}
	f, err := z.Open("xl/worksheets/sheet1.xml")
	if err != nil {
		t.Fatal(err)
	}
	sheet, err := io.ReadAll(f)
	if err != nil || strings.Count(string(sheet), "<row>") != 4 || !strings.Contains(string(sheet), ">=1+1<") ||
		strings.Contains(string(sheet), "<f>") {
		t.Errorf("%v %s", err, sheet)
	}
}

func TestExportLifecycles(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(1, "broker-a")}
	c := newConsole(t, withOperator(o))
	c.trail.life = trail.Lifecycle{Answer: trail.Found, TraceID: "4711"}
	got := c.get(t, "/api/v1/dead-letters/billing/export?format=jsonl&stories=1").Body.String()
	if !strings.Contains(got, `"traceId":"4711"`) || strings.Contains(got, `"body"`) {
		t.Error(got)
	}
	wantProblem(t, c.get(t, "/api/v1/dead-letters/billing/export?format=csv&stories=1"), 400, "jsonl")
}

func TestExportBodies(t *testing.T) {
	binary, long := strings.Repeat("\x08\x96\x01", 2000), strings.Repeat("订单", 1<<20)
	pack := func(open func(io.Writer) io.WriteCloser, text string) string {
		var b bytes.Buffer
		w := open(&b)
		_, _ = io.WriteString(w, text)
		_ = w.Close()
		return b.String()
	}
	asZlib := func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }
	asGzip := func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }
	charsettest.DeclareBodies(t, "gbk")
	for name, c := range map[string]struct {
		sysFlag                      int32
		stored, format, want, saying string
	}{
		"zlib":         {0x301, pack(asZlib, binary), "jsonl", base64.StdEncoding.EncodeToString([]byte(binary)), ""},
		"gzip":         {1, pack(asGzip, "plain text"), "json", `"plain text"`, ""},
		"above 4 MiB":  {1, pack(asZlib, long), "jsonl", long, ""},
		"damaged":      {1, "nonsense", "json", "bm9uc2Vuc2U=", "cannot be decompressed"},
		"binary":       {0, "\xff", "json", "/w==", `"body_encoding":"base64"`},
		"GBK":          {0, "\xb6\xa9\xb5\xa5\xd2\xd1\xd6\xa7\xb8\xb6", "csv", "订单已支付", "converted from GBK"},
		"line ends":    {0, "a\nb\rc\r\n", "csv", "\"a\nb\rc\r\n\"", ""},
		"like formula": {0, "-5", "csv", "'-5", "an apostrophe was added"},
	} {
		con := newConsole(t, withOperator(&fakeOperator{letters: lettersOf(1, "broker-a")}))
		raw := newMessage("%DLQ%billing", c.sysFlag, []byte(c.stored), nil)
		message.Place(raw, 0, 0, 1000, 1_700_000_000_005)
		con.broker.stored[1000] = raw
		got := con.get(t, "/api/v1/dead-letters/billing/export?bodies=1&format="+c.format).Body.String()
		if !strings.Contains(got, c.want) || !strings.Contains(got, c.saying) {
			t.Errorf("%s: %.600s", name, got)
		}
	}
}

func TestOmittedBrokerGroups(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{letters: lettersOf(1, "broker-a")})(o)
		o.Omitted = func() []string { return []string{"broker-d"} }
	})
	if got := c.get(t, "/api/v1/topics").Header().Get(api.OmittedHeader); got != "broker-d" {
		t.Errorf("header %q", got)
	}
	file := c.get(t, "/api/v1/dead-letters/billing/export?format=jsonl").Body.String()
	if !strings.Contains(file, `{"truncated":"this node reaches no replica of broker-d`) {
		t.Errorf("the export does not say that it is incomplete: %s", file)
	}
}
