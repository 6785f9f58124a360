package bodies_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/bodiestest"
)

const eventsFile = `name: "events.proto" package: "ev" syntax: "proto3"
	dependency: ["google/protobuf/timestamp.proto", "google/protobuf/any.proto", "google/protobuf/wrappers.proto", "google/protobuf/struct.proto"]
	message_type {
		name: "Event"
		field { name: "order_sn" number: 1 type: TYPE_STRING }
		field { name: "a_id" number: 2 type: TYPE_INT32 }
		field { name: "b_id" number: 3 type: TYPE_INT64 }
		field { name: "c_id" number: 4 type: TYPE_UINT32 }
		field { name: "d_id" number: 5 type: TYPE_UINT64 }
		field { name: "e_id" number: 6 type: TYPE_SINT32 }
		field { name: "f_id" number: 7 type: TYPE_SINT64 }
		field { name: "g_id" number: 8 type: TYPE_FIXED32 }
		field { name: "h_id" number: 9 type: TYPE_FIXED64 }
		field { name: "i_id" number: 10 type: TYPE_SFIXED32 }
		field { name: "j_id" number: 11 type: TYPE_SFIXED64 }
		field { name: "raw_id" number: 12 type: TYPE_BYTES }
		field { name: "sku_ids" number: 13 type: TYPE_INT64 label: LABEL_REPEATED }
		field { name: "trade_nos" number: 14 type: TYPE_STRING label: LABEL_REPEATED }
		field { name: "children" number: 15 type: TYPE_MESSAGE type_name: ".ev.Event" label: LABEL_REPEATED }
		field { name: "payment" number: 16 type: TYPE_MESSAGE type_name: ".ev.Payment" }
		field { name: "coupon_id" number: 17 type: TYPE_MESSAGE type_name: ".google.protobuf.Int64Value" }
		field { name: "payload" number: 18 type: TYPE_MESSAGE type_name: ".google.protobuf.Any" }
		field { name: "data" number: 19 type: TYPE_MESSAGE type_name: ".google.protobuf.Struct" }
		field { name: "labels" number: 20 type: TYPE_MESSAGE type_name: ".ev.Event.LabelsEntry" label: LABEL_REPEATED }
		field { name: "by_shop" number: 21 type: TYPE_MESSAGE type_name: ".ev.Event.ByShopEntry" label: LABEL_REPEATED }
		field { name: "note" number: 22 type: TYPE_STRING }
		field { name: "at" number: 23 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
		field { name: "urgent" number: 1000 type: TYPE_BOOL }
		nested_type { name: "LabelsEntry" options { map_entry: true }
			field { name: "key" number: 1 type: TYPE_STRING } field { name: "value" number: 2 type: TYPE_STRING } }
		nested_type { name: "ByShopEntry" options { map_entry: true }
			field { name: "key" number: 1 type: TYPE_INT64 } field { name: "value" number: 2 type: TYPE_MESSAGE type_name: ".ev.Payment" } }
	}
	message_type { name: "Payment" field { name: "id" number: 1 type: TYPE_STRING } field { name: "phone" number: 2 type: TYPE_STRING } }`

// events is a schema whose bodies are of type Event, or Payment with the tag "paid".
type events struct {
	schema *bodies.Schema
	layout *businessid.Layout // as it is read from the log
	types  *dynamicpb.Types
}

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func specOf(file *descriptorpb.FileDescriptorProto, root string) bodies.Spec {
	set := &descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{file}}
	return bodies.Spec{Descriptors: check(bodies.Pack(check(proto.Marshal(set)))), Type: root}
}

func newEvents() *events {
	var file descriptorpb.FileDescriptorProto
	check(0, prototext.Unmarshal([]byte(eventsFile), &file))
	var files protoregistry.Files
	check(0, files.RegisterFile(check(protodesc.NewFile(&file, protoregistry.GlobalFiles))))
	spec := specOf(&file, "Event")
	spec.TagTypes = map[string]string{"paid": "Payment"}
	s := check(bodies.Compile(spec))
	return &events{s, check(businessid.ParseLayout(s.Layout().Encode())), dynamicpb.NewTypes(&files)}
}

func (e *events) encode(name, text string) []byte {
	m := check(e.types.FindMessageByURL(name)).New().Interface()
	check(0, protojson.UnmarshalOptions{Resolver: e.types}.Unmarshal([]byte(text), m))
	return check(proto.MarshalOptions{Deterministic: true}.Marshal(m))
}

// scan returns the sorted IDs of a body, as FIELD=VALUE.
func scan(rule *businessid.Rule, body []byte, properties ...string) (ids []string, state businessid.State) {
	var s businessid.Scanner
	found := s.Scan(bodiestest.Message("T", 0, body, properties...), rule)
	for _, id := range found.IDs {
		ids = append(ids, id.Field+"="+string(id.Value))
	}
	slices.Sort(ids)
	return ids, found.State
}

func TestIDsInProtobuf(t *testing.T) {
	e := newEvents()
	event := func(text string) []byte { return e.encode("ev.Event", text) }
	for _, c := range []struct {
		name, rule, tag string
		body            []byte
		want            string
		state           businessid.State
	}{
		{name: "scalars", body: event(`{"order_sn": "SN-1", "b_id": "1234567890123456789", "note": "n1", "urgent": true}`),
			want: "b_id=1234567890123456789 order_sn=SN-1"},
		{name: "named", rule: "note,payment.phone", body: event(`{"order_sn": "SN-1", "note": "n1", "payment": {"phone": "13800138000"}}`),
			want: "note=n1 payment.phone=13800138000"},
		{name: "by tag", tag: "paid", body: e.encode("ev.Payment", `{"id": "P-7", "phone": "13800138000"}`), want: "id=P-7"},
		{name: "lists", body: event(`{"sku_ids": [11, 12], "children": [{"order_sn": "A1"}]}`),
			want: "children[].order_sn=A1 sku_ids[]=11 sku_ids[]=12"},
		{name: "well-known types", body: event(`{"coupon_id": "77", "payload": {"@type": "x/ev.Payment", "id": "P-7"}, "data": {"orderNo": 8841}}`),
			want: "coupon_id=77 data.orderNo=8841 payload.id=P-7"},
		{name: "JSON in a string", body: event(`{"note": "{\"tradeNo\": \"T9\"}"}`), want: "note.tradeNo=T9"},
		{name: "starts like JSON", body: event(`{"order_sn": "` + strings.Repeat("7", '{') + `"}`), want: "order_sn=" + strings.Repeat("7", '{')},
		{name: "JSON", body: []byte(`{"orderNo": "J1"}`), want: "orderNo=J1"},
		{name: "text", body: []byte(`order-8841`), want: "(body)=order-8841"},
		{name: "newer than the schema", body: append(event(`{"order_sn": "SN-1"}`), 0xf8, 0x07, 1), want: "order_sn=SN-1", state: businessid.Unreadable},
		{name: "damaged", body: append(event(`{"order_sn": "SN-1"}`), 0x0a, 0x7f, 0), state: businessid.Unreadable},
		{name: "large", body: event(`{"children": [{"order_sn": "A1", "note": "` + strings.Repeat("x", businessid.MaxBodyBytes) + `"}]}`),
			want: "children[].order_sn=A1", state: businessid.Limited},
		{name: "deep", body: event(strings.Repeat(`{"children": [`, 40) + `{"order_sn": "A1"}` + strings.Repeat(`]}`, 40)), state: businessid.Limited},
		{name: "off", rule: "off", body: event(`{"order_sn": "SN-1"}`), state: businessid.Disabled},
	} {
		if c.state == "" {
			c.state = businessid.Complete
		}
		ids, state := scan(check(businessid.ParseRule(c.rule)).WithLayout(e.layout), c.body, message.PropTags, c.tag)
		if got := strings.Join(ids, " "); got != c.want || state != c.state {
			t.Errorf("%s: got %q (%s), want %q (%s)", c.name, got, state, c.want, c.state)
		}
	}
}

// randomEvent returns the JSON form of an Event. It has few enough IDs to stay within the scanner's limits.
func randomEvent(r *rand.Rand, depth int) map[string]any {
	text := func() string { return fmt.Sprintf("%c%d", 'A'+r.IntN(26), r.Uint32()) }
	signed := func() string { return fmt.Sprint(int64(r.Uint64()) >> r.IntN(63)) }
	all := map[string]any{"order_sn": text(), "a_id": int32(r.Uint32()), "b_id": signed(), "c_id": r.Uint32(), "d_id": fmt.Sprint(r.Uint64()),
		"e_id": int32(r.Uint32()), "f_id": signed(), "g_id": r.Uint32(), "h_id": fmt.Sprint(r.Uint64()), "i_id": int32(r.Uint32()), "j_id": signed(),
		"raw_id": []byte(text()), "sku_ids": []string{signed(), signed()}, "trade_nos": []string{text(), text()},
		"payment": map[string]any{"id": text(), "phone": text()}, "coupon_id": signed(), "at": "2026-01-02T03:04:05Z", "urgent": true,
		"payload": map[string]any{"@type": "type.googleapis.com/ev.Payment", "id": text()},
		"data":    map[string]any{"orderNo": r.Uint32(), "lines": []any{map[string]any{"skuId": text()}}, "billIds": []any{text(), 1.5}},
		"labels":  map[string]any{"traceNo": text(), text(): text()}, "by_shop": map[string]any{signed(): map[string]any{"id": text()}},
		"note": `{"refundNo":"` + text() + `"}`}
	if depth == 0 {
		all["children"] = []any{randomEvent(r, 1)}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if r.IntN(2) == 0 {
			delete(all, name)
		}
	}
	return all
}

// The wire scanner must find the same IDs as the JSON scanner does in the form that the Protobuf library decodes.
func TestProtobufIDsAgreeWithTheLibrary(t *testing.T) {
	e, r := newEvents(), rand.New(rand.NewPCG(1, 2))
	named := check(businessid.ParseRule("auto,a_id,b_id,e_id,f_id,i_id,j_id,raw_id,phone")) // these can be negative
	isDefault := func(id string) bool { return strings.HasSuffix(id, "=0") }                // only the JSON form has these
	compared := 0
	for range 300 {
		body := e.encode("ev.Event", string(check(json.Marshal(randomEvent(r, 0)))))
		var d bodies.Decoder
		decoded := d.Decode(bodiestest.Message("T", 0, body), e.schema)
		for _, rule := range []*businessid.Rule{businessid.Auto, named} {
			got, gotState := scan(rule.WithLayout(e.layout), body)
			want, wantState := scan(rule, decoded.Text)
			got, want = slices.DeleteFunc(got, isDefault), slices.DeleteFunc(want, isDefault)
			if !slices.Equal(got, want) || gotState != wantState {
				t.Fatalf("%s with rule %s:\n got %q (%s)\nwant %q (%s)", decoded.Text, rule, got, gotState, want, wantState)
			}
			compared += len(got)
		}
	}
	if compared < 5000 {
		t.Errorf("only %d IDs were compared", compared)
	}
}

func TestProtobufScanDoesNotAllocate(t *testing.T) {
	e, r := newEvents(), rand.New(rand.NewPCG(3, 4))
	v := bodiestest.Message("T", 0, e.encode("ev.Event", string(check(json.Marshal(randomEvent(r, 0))))))
	var s businessid.Scanner
	rule := businessid.Auto.WithLayout(e.layout)
	if n := testing.AllocsPerRun(10, func() { s.Scan(v, rule) }); n > 0 || len(s.Scan(v, rule).IDs) == 0 {
		t.Errorf("%v allocations for %d IDs", n, len(s.Scan(v, rule).IDs))
	}
}

func FuzzProtobufIDs(f *testing.F) {
	e, r := newEvents(), rand.New(rand.NewPCG(5, 6))
	for range 8 {
		f.Add(e.encode("ev.Event", string(check(json.Marshal(randomEvent(r, 0))))))
	}
	rule := businessid.Auto.WithLayout(e.layout)
	var reused businessid.Scanner
	f.Fuzz(func(t *testing.T, body []byte) {
		v := bodiestest.Message("T", 0, body)
		got, want := reused.Scan(v, rule), new(businessid.Scanner).Scan(v, rule)
		same := func(a, b businessid.ID) bool { return a.Field == b.Field && string(a.Value) == string(b.Value) }
		if got.State != want.State || !slices.EqualFunc(got.IDs, want.IDs, same) || len(got.IDs) > businessid.MaxIDs {
			t.Errorf("a used scanner found %v, and a new one %v", got, want)
		}
	})
}

func TestLargeLayoutOmitsTheDeepestTypes(t *testing.T) {
	const types, fields = 60, 60
	text := `name: "big.proto" syntax: "proto3"`
	for i := range types {
		text += fmt.Sprintf(` message_type { name: "M%d" field { name: "next" number: 1 type: TYPE_MESSAGE type_name: ".M%d" }`, i, (i+1)%types)
		for n := 2; n <= fields; n++ {
			text += fmt.Sprintf(` field { name: "a_field_with_a_long_name_%d_id" number: %[1]d type: TYPE_STRING }`, n)
		}
		text += "}"
	}
	var file descriptorpb.FileDescriptorProto
	check(0, prototext.Unmarshal([]byte(text), &file))
	encoded := check(bodies.Compile(specOf(&file, "M0"))).Layout().Encode()
	l := check(businessid.ParseLayout(encoded))
	if len(encoded) > businessid.MaxLayoutBytes || len(l.Types[0].Fields) != fields || !l.Types[len(l.Types)-1].Omitted {
		t.Errorf("%d bytes for %d types", len(encoded), len(l.Types))
	}
}

func TestLayoutsFollowTheRegistry(t *testing.T) {
	state := new(registry.State).WithErr(fmt.Errorf("not loaded"))
	layouts := bodies.NewLayouts(func() *registry.State { return state })
	if _, known := layouts.Of("T"); known || layouts.Version() != 0 {
		t.Error("a registry that has not been loaded counts as having no schemas")
	}
	schema := newEvents().schema
	state = registry.Of(1, registry.Object{Kind: bodies.RegistryKind, Name: "T", Version: 1, Spec: check(json.Marshal(schema.Spec()))})
	version := layouts.Version()
	if got, _ := layouts.Of("T"); string(got) != string(schema.Layout().Encode()) || layouts.Version() != version {
		t.Errorf("got the layout %s", got)
	}
	state = registry.Of(2)
	if got, known := layouts.Of("T"); got != nil || !known || layouts.Version() == version {
		t.Errorf("after the deletion of the schema: %s, %v", got, known)
	}
}
