package message

import (
	"net/netip"
	"strings"
	"testing"
)

func TestDecodable(t *testing.T) {
	host := netip.MustParseAddrPort("10.0.0.1:10911")
	encode := func(big int) []byte {
		run := AppendProperty(AppendProperty(nil, "big", strings.Repeat("x", big)), "small", "kept")
		run = AppendProperty(AppendProperty(run, PropRetryTopic, "orders"), PropDelay, "3")
		return Append(nil, &Draft{Topic: []byte("%RETRY%g"), Body: []byte("parcel"), Properties: run, BornHost: host, StoreHost: host})
	}
	const fits = MaxProperties - len("big..small.kept.RETRY_TOPIC.orders.DELAY.3.")
	if run := encode(fits); Decodable(run) != nil || testing.AllocsPerRun(10, func() { Decodable(run) }) > 0 {
		t.Error("a message that fits was copied")
	}
	for excess, want := range map[int]struct{ topic, origin, omitted string }{
		8: {"%RETRY%g", "orders", ""}, 9: {"orders", "", ""}, 27: {"orders", "", ""}, 28: {"orders", "", "1: big"},
	} {
		first, rest := First(Decodable(append(encode(1), encode(fits+excess)...)))
		v, err := Parse(rest)
		if err != nil || string(first) != string(encode(1)) || len(v.Properties()) > MaxProperties || !v.BodyIntact() {
			t.Fatalf("%d bytes too many: the result is invalid: %v", excess, err)
		}
		got := PropertyMap(v.Properties())
		if string(v.Topic()) != want.topic || got[PropRetryTopic] != want.origin || got[PropOmitted] != want.omitted ||
			got["small"] != "kept" || (got["big"] == "") != (want.omitted != "") {
			t.Errorf("%d bytes too many: got topic %s and %.20q, want %+v", excess, v.Topic(), got, want)
		}
	}
}
