package masking

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"net/netip"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

func stored(topic, body string, properties ...string) message.View {
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	d := message.Draft{Topic: []byte(topic), Body: []byte(body), BornHost: host, StoreHost: host}
	if strings.HasPrefix(body, "x\x9c") {
		d.SysFlag = message.FlagCompressed
	}
	for i := 0; i < len(properties); i += 2 {
		d.Properties = message.AppendProperty(d.Properties, properties[i], properties[i+1])
	}
	v := message.View(message.Append(nil, &d))
	message.Place(v, 3, 17, 4096, 1000)
	return v
}

func rules(t testing.TB, spec Spec) Rules {
	r, err := Compile(spec)
	if err != nil {
		t.Fatal(err)
	}
	return Rules{"orders": r}
}

func compressed(text string) string {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

var bodyCases = map[string]string{
	`{"card":{"number":"S","type":"visa"},"n":1.10}`: `{"card":{"number":"***","type":"visa"},"n":1.10}`,
	`{ "a" : [ {"Card" : {"NUMBER" : 7}} , [] ] }`:   `{ "a" : [ {"Card" : {"NUMBER" : "***"}} , [] ] }`,
	`{"card":[{"number":{"x":"}"}},{}],"number":1}`:  `{"card":[{"number":"***"},{}],"number":1}`,
	`{"card.number":"S","e_mail":1,"e_mail":[2]}`:    `{"card.number":"***","e_mail":"***","e_mail":"***"}`,
	`{"\u0065mail":"S\"","note":"a \"b\""}`:          `{"\u0065mail":"***","note":"a \"b\""}`,
	`{"event":"{\"email\":\"S\"}"}`:                  `{"event":"{\"email\":\"***\"}"}`,
	`{"event":"{\"email\":\"S"}`:                     `{"event":"***"}`,
	`{"users":{"u1":{"pin":1}},"pin":2}`:             `{"users":{"u1":{"pin":"***"}},"pin":2}`,
	compressed(`{"email":"S"}`):                      `{"email":"***"}`,
	// These cannot be parsed as a document.
	`{"email":"S"`: "", `email=S`: "", `4111111111111111`: "", `"S"`: "", "\xff\x00": "", "x\x9cbroken": "", "": "",
	`{"a":1}{"email":"S"}`: "",
}

var fields = Spec{Fields: []string{" $.card[*].number", "E-Mail", "/users/*/pin", ""}}

func TestBodies(t *testing.T) {
	rs := rules(t, fields)
	for body, want := range bodyCases {
		v := rs.Apply(stored("orders", body), nil)
		if string(v.Body()) != want || (StateOf(v) == BodyHidden) != (want == "") || v.Compression() != "" {
			t.Errorf("%q: got %q (%s), want %q", body, v.Body(), StateOf(v), want)
		}
	}
}

// The bodies were encoded with iconv.
func TestGBKBodies(t *testing.T) {
	rs := rules(t, Spec{Fields: []string{"手机", "谢谢", "email"}})
	for body, want := range map[string]string{"{\"\xca\xd6\xbb\xfa\":\"S\"}": "", "{\"\xd0\xbb\xd0\xbb\":\"S\"}": `{"谢谢":"***"}`} {
		if v := rs.Apply(stored("orders", body), nil); string(v.Body()) != want {
			t.Errorf("%q without a declaration: got %q, want %q", body, v.Body(), want)
		}
	}
	charsettest.DeclareBodies(t, "gbk")
	for body, want := range map[string]string{
		"{\"\xca\xd6\xbb\xfa\":\"S\",\"a\":\"\xd5\xc5\xc8\xfd\"}": `{"手机":"***","a":"张三"}`,
		// The second byte of 昞 is a backslash.
		"{\"a\":\"\xd5\xc5\x95\x5c\",\"email\":\"\xc8\xfd\"}": `{"a":"张昞","email":"***"}`,
		// 谢谢 is лл in UTF-8.
		"{\"\xd0\xbb\xd0\xbb\":\"S\"}": `{"谢谢":"***"}`,
		`{"да":1,"email":"S"}`:         `{"да":1,"email":"***"}`,
		"email=\xd5\xc5\xc8\xfd":       "",
	} {
		if v := rs.Apply(stored("orders", body), nil); string(v.Body()) != want || string(rs.Apply(v, nil).Body()) != want {
			t.Errorf("%q: got %q, want %q", body, v.Body(), want)
		}
	}
}

func TestAMisreadBodyIsHidden(t *testing.T) {
	rs := rules(t, Spec{Fields: []string{"手机"}})
	const cutUTF8, inGBK = "{\"手机\":\"S\",\"note\":\"订\xe5\x8dSO-1\"}", "{\"\xca\xd6\xbb\xfa\":\"S\"}"
	for declared, body := range map[string]string{"gbk": cutUTF8, "iso-8859-2": cutUTF8, "windows-1252": inGBK} {
		t.Run(declared, func(t *testing.T) {
			charsettest.DeclareBodies(t, declared)
			if v := rs.Apply(stored("orders", body), nil); StateOf(v) != BodyHidden {
				t.Errorf("got %q", v.Body())
			}
		})
	}
}

// FuzzBody checks the masked text against the standard decoder.
func FuzzBody(f *testing.F) {
	for body := range bodyCases {
		f.Add(body)
	}
	rs := rules(f, fields)
	f.Fuzz(func(t *testing.T, body string) {
		v := rs.Apply(stored("orders", body), nil)
		if again := rs.Apply(v, nil); !bytes.Equal(again, v) {
			t.Fatalf("masking %q again gives %q", v.Body(), again.Body())
		}
		if StateOf(v) == BodyHidden {
			return
		}
		d := json.NewDecoder(bytes.NewReader(v.Body()))
		d.UseNumber()
		var value any
		if err := d.Decode(&value); err != nil {
			t.Fatalf("%q: %v", v.Body(), err)
		}
		var check func(any)
		check = func(value any) {
			list, _ := value.([]any)
			object, _ := value.(map[string]any)
			for name, inner := range object {
				if list = append(list, inner); businessid.Fold(name) == "email" && inner != Mask {
					t.Fatalf("%q reveals %v", v.Body(), inner)
				}
			}
			for _, inner := range list {
				check(inner)
			}
		}
		check(value)
	})
}

func TestCopiesOfAMessage(t *testing.T) {
	rs := rules(t, Spec{Keys: true, Properties: []string{"user_phone"}, Fields: []string{"email"}})
	secret := []string{"KEYS", "SECRET", "userPhone", "SECRET", "__SHARDINGKEY", "SECRET", "SHARDING_KEY", "SECRET",
		"UNIQ_KEY", "id", "shop", "7"}
	for topic, more := range map[string][]string{
		"orders": nil, "%RETRY%g+orders": nil, "%DLQ%g": {"RETRY_TOPIC", "orders"}, "rmq_sys_wheel_timer": {"REAL_TOPIC", "orders"},
		"SCHEDULE_TOPIC_XXXX": {"REAL_TOPIC", "%RETRY%g", "RETRY_TOPIC", "orders"},
		"%RETRY%g_orders":     nil, "RMQ_SYS_TRACE_TOPIC": nil,
	} {
		v := rs.Apply(stored(topic, `{"email":"SECRET"}`, append(more, secret...)...), nil)
		if _, err := message.Parse(v); err != nil || bytes.Contains(v, []byte("SECRET")) || string(v.Topic()) != topic ||
			string(message.Property(v.Properties(), "UNIQ_KEY")) != "id" || v.QueueOffset() != 17 || v.Position() != 4096 {
			t.Errorf("%s: got %q, %v", topic, []byte(v), err)
		}
	}
	for _, v := range []message.View{stored("other", "x", secret...), stored("%RETRY%g+other", "x"), stored("%DLQ%g", "x", "RETRY_TOPIC", "other")} {
		if got := rs.Apply(v, nil); !bytes.Equal(got, v) {
			t.Errorf("a message of another topic was changed to %q", []byte(got))
		}
	}
	if v := rs.Apply(stored("orders", "{}", secret...), nil); string(message.Property(v.Properties(), "shop")) != "7" {
		t.Errorf("an unlisted property was changed: %q", v.Properties())
	}
}

func TestInvalidRules(t *testing.T) {
	for want, spec := range map[string]Spec{
		"hides nothing":     {Fields: []string{" "}, UnmaskUsers: []string{"li"}},
		`"items[0].price"`:  {Fields: []string{"items[0].price"}},
		`"card*"`:           {Fields: []string{"card*"}},
		"has no name":       {Fields: []string{"$."}},
		"system property":   {Properties: []string{"tags"}},
		"at most 255 bytes": {Fields: []string{strings.Repeat("x", 256)}},
	} {
		if _, err := Compile(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
	unreadable := Stored(registry.Of(0, registry.Object{Kind: RegistryKind, Name: "orders", Spec: []byte(`{"future":1}`)}))
	if v := unreadable.Apply(stored("orders", `{"a":"SECRET"}`, "p", "SECRET", "KEYS", "SECRET"), nil); bytes.Contains(v, []byte("SECRET")) {
		t.Errorf("an unreadable rule reveals %q", []byte(v))
	}
}
