package hostport

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAddresses(t *testing.T) {
	own := netip.MustParseAddr("10.0.0.7")
	for addr, want := range map[string]struct{ listen, at string }{
		"10.0.0.1:10911":                       {"10.0.0.1:10911", "10.0.0.1:10911"},
		"[fd00::1]:10911":                      {"[fd00::1]:10911", "[fd00::1]:10911"},
		"contrail-0.contrail.mq.svc:10911":     {":10911", "10.0.0.7:10911"},
		"localhost:1":                          {":1", "10.0.0.7:1"},
		"Broker_1.example.com.:65535":          {":65535", "10.0.0.7:65535"},
		strings.Repeat("a.", 120) + "com:9876": {":9876", "10.0.0.7:9876"},
	} {
		at, err := AddrPort(addr, own)
		if bad := Check(addr); bad != nil || err != nil || Listen(addr) != want.listen || at.String() != want.at {
			t.Errorf("%s: got errors %v and %v, listen address %s and IP address %s", addr, bad, err, Listen(addr), at)
		}
	}
	for _, addr := range []string{"", "here", "here:", ":10911", "10.0.0.1", "10.0.0.1:0", "10.0.0.1:70000", "10.0.0.300:1",
		"10.0.0:1", "a b:1", "a..b:1", "-a:1", "a;b:1", "a/b:1", "fd00::1:10911", strings.Repeat("a", 64) + ":1",
		strings.Repeat("a.", 127) + "com:1", "x:1x"} {
		if Check(addr) == nil {
			t.Errorf("Check accepted %q", addr)
		}
	}
}
