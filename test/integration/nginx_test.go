//go:build exhaustive

package integration

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// nginxConfig proxies gRPC with nginx's default timeouts. The other settings keep nginx inside its directory.
const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
    access_log access.log;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    scgi_temp_path scgi;
    uwsgi_temp_path uwsgi;
    server {
        listen %s http2;
        location / { grpc_pass grpc://%s; }
    }
}
`

// nginx closes a client's idle telemetry stream every 60 seconds. The broker must keep renewing the lease of a message
// that the client is still processing.
func TestSlowPushConsumerBehindNginx(t *testing.T) {
	harness.Need(t, "nginx")
	client := harness.GoClient(t, "grpcclient")
	t.Parallel()
	p := harness.Start(t, harness.Options{Trail: "embedded"})
	p.Contrail(t, "topic", "create", "normal")

	dir, proxy := t.TempDir(), testenv.FreeAddr(t)
	config := fmt.Appendf(nil, nginxConfig, proxy, p.GRPC)
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), config, 0o644); err != nil {
		t.Fatal(err)
	}
	harness.StartClient(t, "nginx", "-p", dir, "-c", "nginx.conf").Await("nginx to listen", func() error {
		conn, err := net.Dial("tcp", proxy)
		if err != nil {
			return err
		}
		return conn.Close()
	})

	c := harness.StartClient(t, "env", "PLAINTEXT=1", client, proxy, "slow", "")
	c.AwaitText("\n")
	time.Sleep(time.Minute) // the listener takes longer than one Await allows
	c.AwaitText("processed\n")

	// nginx logs a request when it ends. One stream is the producer's, and the other the consumer's.
	log, err := os.ReadFile(filepath.Join(dir, "access.log"))
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(log), "/Telemetry"); n < 2 {
		t.Errorf("nginx closed %d telemetry streams while the listener ran, want at least 2:\n%s", n, log)
	}
	p.AwaitExplained(t, strings.Fields(c.Output())[0], "g-slow: consumed by")
	c.Stop()
}
