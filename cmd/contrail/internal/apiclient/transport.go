package apiclient

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/operations/admin"
)

// baseURL returns the console's URL without a trailing slash. Like other address flags, Server may be host:port.
func (c *Console) baseURL(signed, verified bool) (string, error) {
	address := strings.TrimSuffix(c.Server, "/")
	switch {
	case strings.Contains(c.Server, "://"):
		return address, nil
	case verified:
		return "https://" + address, nil
	case signed:
		return "", fmt.Errorf("--server %q must start with https:// or http:// when credentials are used", c.Server)
	}
	return "http://" + address, nil
}

// send performs a request. If verifying is not nil, it replaces the system's CAs, and neither the request nor a
// redirect may leave this machine in plaintext. The latter also holds if the request has a secret.
func send(req *http.Request, verifying *tls.Config, hasSecret bool) (*http.Response, error) {
	t := http.DefaultTransport
	if verifying != nil {
		t = transportWith(verifying)
	}
	if hasSecret {
		t = encrypting{next: t, unverified: transportWith(admin.InsecureTLSConfig())}
	}
	if verifying != nil {
		t = httpsOnly{t}
	}
	return (&http.Client{Transport: t}).Do(req)
}

// transportWith returns a transport for one request.
func transportWith(config *tls.Config) http.RoundTripper {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig, t.DisableKeepAlives = config.Clone(), true
	return t
}

// encrypting sends a request for an http:// URL through TLS, which a console accepts on the same port. It cannot verify the
// certificate, which is self-signed by default. Only a server on this machine may do without TLS.
type encrypting struct{ next, unverified http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (e encrypting) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "http" {
		return e.next.RoundTrip(req)
	}
	var noTLS atomic.Bool
	secured := req.Clone(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) { noTLS.Store(err != nil) }}))
	secured.URL.Scheme, secured.URL.Host = "https", net.JoinHostPort(req.URL.Hostname(), cmp.Or(req.URL.Port(), "80"))
	resp, err := e.unverified.RoundTrip(secured)
	switch {
	case err == nil || !noTLS.Load():
		return resp, err
	case !IsLoopback(req.URL):
		return nil, fmt.Errorf("the secret was not sent, because %s does not accept TLS (%w); use a node's own console port, "+
			"which does from release 0.8.0 on, an https:// URL, or a tunnel that starts on this machine", req.URL.Host, err)
	}
	plain := req.Clone(req.Context())
	if req.GetBody != nil { // the first attempt has closed the body
		if plain.Body, err = req.GetBody(); err != nil {
			return nil, err
		}
	}
	return e.next.RoundTrip(plain)
}

// httpsOnly rejects plaintext requests to other machines.
type httpsOnly struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (h httpsOnly) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" && !IsLoopback(req.URL) {
		return nil, fmt.Errorf("a CA is given, but plain HTTP cannot be verified: use --server https://%s", req.URL.Host)
	}
	return h.next.RoundTrip(req)
}

// IsLoopback reports whether u names this machine.
func IsLoopback(u *url.URL) bool {
	ip, _ := netip.ParseAddr(u.Hostname())
	return ip.IsLoopback() || u.Hostname() == "localhost"
}
