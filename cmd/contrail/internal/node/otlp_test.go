package node

import (
	"crypto/tls"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestOTLPNeedsCredentialsAndTLS(t *testing.T) {
	addr := testenv.FreeAddr(t)
	n, _ := startNode(t, func(c *config.Config) {
		c.OTLP.Listen, c.Access.Mode, c.GRPC.TLS = addr, "enforce", config.TLSEnforcing
	})
	secret, err := config.ReadSecret(filepath.Join(n.conf.Dir, meta.AdminSecret))
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	for _, c := range []struct {
		scheme, secret string
		status         int
	}{{"https", secret, 200}, {"https", "", 401}, {"https", "wrong", 401}, {"http", secret, 403}} {
		r, _ := http.NewRequest(http.MethodPost, c.scheme+"://"+addr+"/v1/traces", strings.NewReader("{}"))
		if r.Header.Set("Content-Type", "application/json"); c.secret != "" {
			r.SetBasicAuth(n.conf.Access.Admin, c.secret)
		}
		response, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != c.status || c.scheme == "https" && response.ProtoMajor != 2 {
			t.Errorf("%s with the secret %.2q: %s %s", c.scheme, c.secret, response.Proto, response.Status)
		}
	}
}
