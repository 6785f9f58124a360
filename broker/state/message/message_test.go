package message

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var host4, host6 = netip.MustParseAddrPort("10.1.2.3:10911"), netip.MustParseAddrPort("[2001:db8::7]:10911")

// Every field of a draft can be read back from its stored form, with IPv4 and IPv6 hosts and with short and long topic
// names.
func TestStoredFormRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		host := rapid.SampledFrom([]netip.AddrPort{host4, host6})
		run := AppendProperty(nil, "K", rapid.StringMatching(`[a-z0-9 ]{0,40}`).Draw(t, "value"))
		if rapid.Bool().Draw(t, "open") {
			run = run[:len(run)-1] // the last separator may be missing
		}
		d := Draft{
			Topic:      []byte(rapid.StringMatching(`[a-zA-Z0-9_-]{1,200}`).Draw(t, "topic")),
			Body:       rapid.SliceOf(rapid.Byte()).Draw(t, "body"),
			Properties: run, More: AppendProperty(nil, "CLUSTER", "c"), QueueID: rapid.Int32().Draw(t, "queue"),
			Flag:    rapid.Int32().Draw(t, "flag"),
			SysFlag: int32(rapid.IntRange(0, 0x7ff).Draw(t, "sys")), BornTime: rapid.Int64().Draw(t, "born"),
			BornHost:  host.Draw(t, "bornHost"),
			StoreHost: host.Draw(t, "storeHost"), ReconsumeTimes: rapid.Int32().Draw(t, "reconsume"),
			PreparedOffset: rapid.Int64().Draw(t, "prepared"),
		}
		b := Append(nil, &d)
		v, err := Parse(append(b, "trailing data"...))
		if err != nil {
			t.Fatal(err)
		}
		Place(v, 3, 77, 123456, 1700000000123)
		if string(v.Topic()) != string(d.Topic) || !bytes.Equal(v.Body(), d.Body) || v.Flag() != d.Flag ||
			v.BornTime() != d.BornTime ||
			v.BornHost() != d.BornHost || v.StoreHost() != d.StoreHost || v.ReconsumeTimes() != d.ReconsumeTimes ||
			v.PreparedOffset() != d.PreparedOffset {
			t.Fatalf("draft %+v was decoded incorrectly (topic %q, hosts %v and %v)", d, v.Topic(), v.BornHost(), v.StoreHost())
		}
		if v.QueueID() != 3 || v.QueueOffset() != 77 || v.Position() != 123456 || v.StoreTime() != 1700000000123 {
			t.Fatal("the fields set by Place were not read back")
		}
		if got := PropertyMap(v.Properties()); got["CLUSTER"] != "c" ||
			got["K"] != string(Property(d.Properties, "K")) {
			t.Fatalf("wrong properties %q", v.Properties())
		}
	})
}

func TestOffsetIDs(t *testing.T) {
	for _, h := range []netip.AddrPort{host4, host6} {
		id := string(AppendOffsetID(nil, h, 0x1F2E))
		got, position, err := ParseOffsetID(id)
		if err != nil || got != h || position != 0x1F2E || strings.ToUpper(id) != id {
			t.Fatalf("ParseOffsetID(%s) = %v, %d, %v, want the encoded host and position", id, got, position, err)
		}
	}
	if id := string(AppendOffsetID(nil, host4, 1)); id != "0A01020300002A9F0000000000000001" {
		t.Fatal(id)
	}
	for position, want := range map[int64]string{0x0123456789ABCDEF: "0123456789ABCDEF", 1<<63 - 1: "7FFFFFFFFFFFFFFF",
		0x7EDCBA9876543210: "7EDCBA9876543210"} {
		if id := string(AppendOffsetID([]byte("id "), host4, position)); id != "id 0A01020300002A9F"+want {
			t.Errorf("wrong ID for position %s: %s", want, id)
		}
	}
	for _, bad := range []string{"", "xyz", "0A01", strings.Repeat("A", 33), strings.Repeat("G", 32)} {
		if _, _, err := ParseOffsetID(bad); err == nil {
			t.Errorf("ParseOffsetID accepted %q", bad)
		}
	}
}

// The expected values come from Java's String.hashCode.
func TestTagHash(t *testing.T) {
	for tag, want := range map[string]int32{"": 0, "TagA": 2598919, "a": 97, "中文": 646394, "😀": 1772899,
		"a-very-long-tag-name-that-overflows": -784923820} {
		if got := TagHash([]byte(tag)); got != want {
			t.Errorf("TagHash(%q) = %d, want %d", tag, got, want)
		}
	}
}

// FuzzParse checks that the fields of any message that Parse accepts are within bounds.
func FuzzParse(f *testing.F) {
	d := Draft{Topic: []byte("orders"), Body: []byte("x"), Properties: AppendProperty(nil, "K", "v"), BornHost: host4,
		StoreHost: host6}
	f.Add(Append(nil, &d))
	d.Topic = bytes.Repeat([]byte("t"), 200)
	f.Add(Append(nil, &d))
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := Parse(b)
		if err != nil {
			return
		}
		n := len(v.Topic()) + len(v.Body()) + len(v.Properties())
		if n >= len(v) || len(v) > len(b) {
			t.Fatalf("the fields take %d bytes in a message of %d bytes, parsed from %d bytes", n, len(v), len(b))
		}
		v.BornHost()
		v.StoreHost()
		PropertyMap(v.Properties())
	})
}

// As in RocketMQ, only the space character separates keys.
func TestKeys(t *testing.T) {
	for value, want := range map[string][]string{
		"": nil, " ": nil, "a": {"a"}, "a b": {"a", "b"}, "  a  b ": {"a", "b"}, "tab\tkey": {"tab\tkey"},
		"no\u00a0break wide\u3000one": {"no\u00a0break", "wide\u3000one"},
	} {
		if got := slices.Collect(Keys(value)); !slices.Equal(got, want) {
			t.Errorf("wrong keys for %q: %q", value, got)
		}
	}
	if !HasKey("a b", "b") || HasKey("a b", "a b") || HasKey("a b", "") {
		t.Error("HasKey must match only a whole, nonempty key")
	}
}

// BenchmarkProperties iterates over the properties of a typical message from the Java client, including those that the
// broker adds.
func BenchmarkProperties(b *testing.B) {
	run := []byte("UNIQ_KEY\x017F0000010A9F18B4AAC20A1B2C3D0001\x02WAIT\x01true\x02TAGS\x01a\x02KEYS\x01order-77\x02" +
		"TRACE_ON\x01true\x02MSG_REGION\x01DefaultRegion\x02CLUSTER\x01DefaultCluster\x02")
	for b.Loop() {
		n, rest := 0, run
		for {
			name, value, next, ok := NextProperty(rest)
			if !ok {
				break
			}
			rest, n = next, n+len(name)+len(value)
		}
		if n == 0 {
			b.Fatal("nothing")
		}
	}
}
