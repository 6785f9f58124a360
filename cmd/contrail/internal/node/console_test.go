package node

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// By default the console allows changes only if it listens on a loopback address. console.allowChanges overrides that,
// unless console.actions is false.
func TestReadOnlyReason(t *testing.T) {
	yes, no := true, false
	loopback, public := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080}, &net.TCPAddr{IP: net.IPv4zero, Port: 8080}
	for _, x := range []struct {
		actions bool
		allow   *bool
		at      net.Addr
		why     string
	}{
		{true, nil, loopback, ""}, {true, &yes, public, ""}, {true, &no, loopback, "console.allowChanges is false"},
		{true, nil, public, "0.0.0.0:8080"},
		{false, nil, loopback, "console.actions is false"}, {false, &yes, loopback, "console.actions is false"},
	} {
		n := &node{conf: config.Default()}
		if !n.conf.Console.Actions {
			t.Fatal("console.actions defaults to false, want true")
		}
		n.conf.Console.Actions, n.conf.Console.AllowChanges = x.actions, x.allow
		if why := n.readOnlyReason(x.at); !strings.Contains(why, x.why) || (why == "") != (x.why == "") {
			t.Errorf("%+v: %q", x, why)
		}
	}
}

// The console accepts an optional PROXY protocol header from trusted proxies, and never believes its addresses.
func TestConsoleSkipsProxyHeader(t *testing.T) {
	const v2 = "\r\n\r\n\x00\r\nQUIT\n"
	headers := []string{"", "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n", "PROXY UNKNOWN\r\n", v2 + "\x20\x00\x00\x00",
		v2 + "\x20\x00\x00\x04" + "\x04\x00\x01\x00", // LOCAL with an extension
		v2 + "\x21\x11\x00\x0c" + "\xc0\x00\x02\x01\xc0\x00\x02\x02\x00\x01\x00\x02"}
	for proxy, trusted := range map[string]bool{"127.0.0.1": true, "127.0.0.9": false} {
		n := &node{conf: config.Default(), log: slog.New(slog.DiscardHandler)}
		n.conf.Console.Listen, n.conf.External.TrustedProxies = "127.0.0.1:0", []string{proxy}
		l, _, err := n.listenConsole()
		if err != nil {
			t.Fatal(err)
		}
		s := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Peer", r.RemoteAddr) })}
		go func() { _ = s.Serve(l) }()
		defer s.Close()
		for _, header := range headers {
			for _, method := range []string{"GET", "POST"} { // POST starts like PROXY
				c, err := net.Dial("tcp", l.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				_, _ = io.WriteString(c, header+method+" /readyz HTTP/1.0\r\n\r\n")
				r, err := http.ReadResponse(bufio.NewReader(c), nil)
				served := err == nil && r.StatusCode == http.StatusOK
				if served != (trusted || header == "") || served && r.Header.Get("Peer") != c.LocalAddr().String() {
					t.Errorf("%s after %q, trusted=%t: got %v, %v", method, header, trusted, r, err)
				}
			}
		}
	}
}
