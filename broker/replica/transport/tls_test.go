package transport

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// Any two nodes that are at most one step apart on the way from no TLS to enforced TLS exchange messages and streams,
// and use TLS if both have it.
func TestEnablingTLSOneNodeAtATime(t *testing.T) {
	config := certificate(t)
	config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, config.RootCAs
	start := func(t *testing.T, id uint64, mode string) *node {
		o := withEcho(options(id))
		if mode != "disabled" {
			o.TLS, o.AllowPlaintext = config, mode == "permissive"
		}
		return startNode(t, o, shortTimeouts())
	}
	modes := []string{"disabled", "permissive", "enforcing"}
	for i, dialer := range modes {
		for j, acceptor := range modes {
			t.Run(dialer+" to "+acceptor, func(t *testing.T) {
				a, b := start(t, 1, dialer), start(t, 2, acceptor)
				a.SetPeers(map[uint64]string{2: b.Addr()})
				b.SetPeers(map[uint64]string{1: refusingAddr(t)})
				if i-j == 2 || j-i == 2 {
					testenv.Eventually(t, "the reason is logged", func() bool {
						return a.status(t, 2).LastError != "" &&
							(b.logged(errPlaintext.Error()) || b.logged(errNoTLS.Error()))
					})
					if _, err := a.Dial(timeoutContext(t), 2); err == nil || a.status(t, 2).Connects != 0 {
						t.Error("the nodes connected")
					}
					return
				}
				checkLink(t, a, b, i == 0 || j == 0)
			})
		}
	}
}

// checkLink tests the link from node 1 to node 2. It sends each message on an idle connection, which is when a sender
// would write directly to the socket.
func checkLink(t *testing.T, a, b *node, plaintext bool) {
	testenv.Eventually(t, "a ping is answered", func() bool { return a.status(t, 2).RoundTrip > 0 })
	want := everyKind(1, 2)
	for i := range want {
		a.Send("g", want[i:i+1])
		testenv.Eventually(t, "arrived", func() bool { return len(b.got("g")) == i+1 })
	}
	equal(t, b.got("g"), want)
	p := a.peer(2)
	p.mu.Lock()
	direct := p.writer != nil
	p.mu.Unlock()
	if out, in := a.status(t, 2), b.status(t, 1); out.Plaintext != plaintext || in.Plaintext != plaintext ||
		!direct || out.Earlier != (b.tls == nil) || in.Earlier != (a.tls == nil) || out.Connects != 1 {
		t.Errorf("want plaintext %t; got direct writes %t, dialer %+v, acceptor %+v", plaintext, direct, out, in)
	}
	c, err := a.Dial(timeoutContext(t), 2)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	checkEcho(t, c, 100<<10)
}

// A rejected certificate is an error even if plaintext is allowed, so that it is noticed before TLS is enforced.
func TestNoPlaintextAfterARejectedCertificate(t *testing.T) {
	for _, rejecter := range []string{"dialer", "acceptor"} {
		oa, ob := options(1), options(2)
		oa.TLS, ob.TLS, oa.AllowPlaintext, ob.AllowPlaintext = certificate(t), certificate(t), true, true
		if rejecter == "acceptor" {
			oa.TLS.RootCAs = ob.TLS.RootCAs
			ob.TLS.ClientAuth, ob.TLS.ClientCAs = tls.RequireAndVerifyClientCert, ob.TLS.RootCAs
		}
		a, b := startNode(t, oa, shortTimeouts()), startNode(t, ob, shortTimeouts())
		a.SetPeers(map[uint64]string{2: b.Addr()})
		testenv.Eventually(t, "the "+rejecter+" reports the certificate", func() bool {
			return strings.Contains(a.status(t, 2).LastError, "x509") || b.logged("x509")
		})
		if _, err := a.Dial(timeoutContext(t), 2); err == nil || a.status(t, 2).Connects != 0 {
			t.Errorf("%s: the nodes connected", rejecter)
		}
	}
}
