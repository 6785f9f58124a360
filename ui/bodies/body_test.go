package bodies

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/bodies/bodiestest"
)

// Text stays text wherever truncation cuts it, and loses only the character that was cut.
func TestTruncatedTextIsText(t *testing.T) {
	const whole = "订单已支付é😀ok"
	for n := range len(whole) + 1 {
		want := 0
		for i := range whole + " " {
			if i <= n {
				want = i
			}
		}
		if kind, text, _ := Classify([]byte(whole[:n]), true); kind != "text" || string(text) != whole[:want] {
			t.Errorf("first %d bytes: got %s %q, want text %q", n, kind, text, whole[:want])
		}
	}
}

func TestGBK(t *testing.T) {
	const whole = "[\"\xc1\xf5\xcf\xe9\x95\x34\xb2\x35\x95\x5c\"]" // from iconv; the last character ends in a backslash
	if kind, _, _ := Classify([]byte(whole), false); kind != KindBinary {
		t.Errorf("without a declaration, the body is %s", kind)
	}
	charsettest.DeclareBodies(t, "gbk")
	b := new(Decoder).Decode(bodiestest.Message("orders", message.FlagCompressed, deflate([]byte(whole))), nil)
	if b.Kind != KindJSON || b.Encoding != "GBK" || string(b.Text) != `["刘祥𠮷昞"]` || string(b.Plain) != whole {
		t.Errorf("got %+v", b)
	}
	for n, want := range map[int]string{6: `["刘祥`, 7: `["刘祥`, 8: `["刘祥`, 9: `["刘祥`, 10: `["刘祥𠮷`, 11: `["刘祥𠮷`} {
		if kind, text, encoding := Classify([]byte(whole[:n]), true); kind != KindText || encoding != "GBK" || string(text) != want {
			t.Errorf("first %d bytes: got %s %q in %q, want %q", n, kind, text, encoding, want)
		}
	}
}

func shopSchema(t testing.TB, name string, tagTypes map[string]string) (*Schema, error) {
	t.Helper()
	packed, err := Pack(bodiestest.DescriptorSet())
	if err != nil {
		t.Fatal(err)
	}
	return Compile(Spec{Descriptors: packed, Type: name, TagTypes: tagTypes})
}

func deflate(plain []byte) []byte {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	_, _ = z.Write(plain)
	_ = z.Close()
	return b.Bytes()
}

func TestDecode(t *testing.T) {
	schema, err := shopSchema(t, "order", map[string]string{"refund": ".shop.Refund"})
	if err != nil {
		t.Fatal(err)
	}
	order := bodiestest.Protobuf("shop.Order", `{"orderId":"9007199254740993","customer":"张三 <\"a\">","state":"PAID",
		"prices":[1.5,2,"NaN"],"paidAt":"2026-01-02T03:04:05Z","points":"7","parts":{"b":{},"a":{"orderId":1}},
		"extra":{"@type":"type.googleapis.com/shop.Refund","reason":"late"}}`)
	const (
		defaults = `"customer":"","state":"NEW","prices":[],"parts":{}}`
		whole    = `{"order_id":9007199254740993,"customer":"张三 <\"a\">","state":"PAID","prices":[1.5,2,"NaN"],` +
			`"paid_at":"2026-01-02T03:04:05Z","extra":{"@type":"type.googleapis.com/shop.Refund","reason":"late"},` +
			`"points":7,"parts":{"a":{"order_id":1,` + defaults + `,"b":{"order_id":0,` + defaults + `}}`
	)
	refund := bodiestest.Protobuf("shop.Refund", `{"reason":"broken"}`)
	var d Decoder
	for _, c := range []struct {
		name, tag         string
		flag              int32
		body              []byte
		kind, text, fails string
		unknown           bool
	}{
		{name: "every kind of field", body: order, kind: KindJSON, text: whole},
		{name: "compressed", flag: message.FlagCompressed, body: deflate(order), kind: KindJSON, text: whole},
		{name: "type by tag", tag: "refund", body: refund, kind: KindJSON, text: `{"reason":"broken"}`},
		{name: "already JSON", body: []byte(whole), kind: KindJSON, text: whole},
		{name: "newer producer", body: append([]byte{8, 5}, refund...), kind: KindJSON, text: `{"order_id":5,` + defaults,
			unknown: true},
		{name: "wrong type", body: refund, kind: KindBinary, fails: "none of the fields of shop.Order"},
		{name: "text", body: []byte("hello"), kind: KindText, text: "hello", fails: "not a valid shop.Order"},
		{name: "too large", body: bytes.Repeat([]byte{8, 1}, maxProtobufBytes), kind: KindBinary, fails: "only up to"},
	} {
		b := d.Decode(bodiestest.Message("orders", c.flag, c.body, message.PropTags, c.tag), schema)
		if b.Kind != c.kind || string(b.Text) != c.text || b.UnknownFields != c.unknown ||
			(b.SchemaErr == nil) != (c.fails == "") || c.fails != "" && !strings.Contains(b.SchemaErr.Error(), c.fails) {
			t.Errorf("%s: got %s %s, unknown fields %v, error %v", c.name, b.Kind, b.Text, b.UnknownFields, b.SchemaErr)
		}
	}
}

func TestSchemaErrorsNameTheCause(t *testing.T) {
	for name, want := range map[string]string{"": "choose a message type: shop.Order, shop.Refund", "der": `unknown message type "der"`} {
		if _, err := shopSchema(t, name, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("type %q: got %v, want %q", name, err, want)
		}
	}
	for file, want := range map[string]string{"": "is empty", `syntax = "proto3";`: ".proto source", "\xff\x00": "is not a descriptor set"} {
		if _, err := Pack([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("file %q: got %v, want %q", file, err, want)
		}
	}
	packed, _ := Pack(bytes.Replace(bodiestest.DescriptorSet(), []byte("any.proto"), []byte("own.proto"), 1))
	if _, err := Compile(Spec{Descriptors: packed}); err == nil || !strings.Contains(err.Error(), "--include_imports") {
		t.Errorf("a missing import: got %v", err)
	}
}

func TestSchemasFollowTheRegistry(t *testing.T) {
	state := &registry.State{}
	schemas := NewSchemas(func() *registry.State { return state })
	letter := bodiestest.Message("%DLQ%billing", 0, nil, message.PropRetryTopic, "orders")
	for _, name := range []string{"shop.Order", "shop.Refund"} {
		s, _ := shopSchema(t, name, nil)
		spec, _ := json.Marshal(s.Spec())
		state, _ = state.Apply(&registry.Change{Edits: []registry.Edit{{Kind: RegistryKind, Name: "orders", Spec: spec}}}, time.Now())
		if got := new(Decoder).Decode(letter, schemas.Of(letter)).Type; got != name {
			t.Errorf("a dead letter was decoded as %q, want %q", got, name)
		}
	}
	if schemas.Of(bodiestest.Message("other", 0, nil, message.PropRetryTopic, "orders")) != nil {
		t.Error("a producer's property selected another topic's schema")
	}
}

// Whatever the descriptors and the body, a converted body is valid JSON.
func FuzzProtobuf(f *testing.F) {
	f.Add(bodiestest.DescriptorSet(), bodiestest.Protobuf("shop.Order",
		`{"customer":"a\n","prices":[1e30],"points":1,"parts":{"a":{"extra":{"@type":"/shop.Order"}}}}`))
	f.Fuzz(func(t *testing.T, file, body []byte) {
		packed, err := Pack(file)
		if err != nil {
			return
		}
		schema, err := Compile(Spec{Descriptors: packed, Type: "Order"})
		if err != nil {
			return
		}
		if b := new(Decoder).Decode(bodiestest.Message("t", 0, body), schema); b.Type != "" && !json.Valid(b.Text) {
			t.Errorf("invalid JSON: %s", b.Text)
		}
	})
}
