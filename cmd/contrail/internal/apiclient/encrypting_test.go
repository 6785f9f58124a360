package apiclient

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/operations/admin"
)

func TestSecretsLeaveThisMachineOnlyThroughTLS(t *testing.T) {
	for _, c := range []struct {
		host   string
		hasTLS bool
		want   string // what the server receives
	}{
		{"mq.example:8080", true, "encrypted secret"}, {"127.0.0.1:8080", true, "encrypted secret"},
		{"mq.example:8080", false, ""}, {"127.0.0.1:8080", false, "plain secret"},
	} {
		var got string
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got = map[bool]string{true: "encrypted ", false: "plain "}[r.TLS != nil] + string(body)
		}))
		if c.hasTLS {
			s.StartTLS()
		} else {
			s.Start()
		}
		toServer := &http.Transport{TLSClientConfig: admin.InsecureTLSConfig(), // every host leads there
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				return net.Dial("tcp", s.Listener.Addr().String())
			}}
		client := http.Client{Transport: encrypting{toServer, toServer}}
		resp, err := client.Post("http://"+c.host, "text/plain", strings.NewReader("secret"))
		if err == nil {
			resp.Body.Close()
		}
		s.Close()
		if got != c.want || (err == nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), "was not sent") {
			t.Errorf("%+v: the server got %q, and the client %v", c, got, err)
		}
	}
}
