package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs/certtest"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// unusedAddrs returns distinct loopback addresses that were free a moment ago.
func unusedAddrs(t *testing.T, count int) (addrs []string) {
	for range count {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs
}

// runNode runs a node without a trail until stop is called or the test ends. It returns once the console responds.
func runNode(t *testing.T, c config.Config) (stop func()) {
	t.Helper()
	c.Remoting.VIP, c.Log.SegmentBytes = false, 32<<20
	if c.Trail.Engine != config.TrailMemory {
		c.Trail.Engine = config.TrailOff
	}
	if err := c.Check(); err != nil {
		t.Fatal(err)
	}
	c.ApplyNodeEntry()
	identity := admin.CurrentIdentity.Load()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := Serve(ctx, c); err != nil {
			t.Error(err)
		}
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(func() { stop(); admin.CurrentIdentity.Store(identity) })
	awaitPage(t, nil, "http://"+c.Console.Listen+"/healthz", "ok")
	return stop
}

// awaitPage waits until url responds with a page that contains want, and returns the page.
func awaitPage(t *testing.T, trust *tls.Config, url, want string) (page string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	testenv.Await(t, url, func() error {
		resp, err := client.Get(url)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if page = string(b); !strings.Contains(page, want) {
			return errors.Join(err, fmt.Errorf("no %q in %.2000s", want, page))
		}
		return err
	})
	return page
}

// awaitMetric waits until the series of a metric with the label text has the value.
func awaitMetric(t *testing.T, trust *tls.Config, console, name, label, value string) {
	t.Helper()
	testenv.Eventually(t, name+" is "+value, func() bool {
		for line := range strings.Lines(awaitPage(t, trust, "http://"+console+"/metrics", name)) {
			if strings.HasPrefix(line, name+"{") && strings.Contains(line, label) {
				return strings.HasSuffix(line, "} "+value+"\n")
			}
		}
		return false
	})
}

func singleNode(t *testing.T) config.Config {
	c, addrs := config.Default(), unusedAddrs(t, 4)
	c.Dir = t.TempDir()
	c.NameServer.Listen, c.Remoting.Listen, c.GRPC.Listen, c.Console.Listen = addrs[0], addrs[1], addrs[2], addrs[3]
	return c
}

func setCertificateInterval(t *testing.T, d time.Duration) {
	before := certs.Interval
	certs.Interval = d
	t.Cleanup(func() { certs.Interval = before })
}

func TestSIGHUPReloadsAllPorts(t *testing.T) {
	setCertificateInterval(t, time.Hour)
	ca, c := certtest.NewCA(t, "ca"), singleNode(t)
	cert, key := ca.Issue(t, "old").Files(t)
	c.GRPC.Cert, c.GRPC.Key, c.Console.Cert, c.Console.Key = cert, key, cert, key
	runNode(t, c)
	renewed := ca.Issue(t, "renewed")
	certtest.Write(t, cert, renewed.Cert)
	certtest.Write(t, key, renewed.Key)
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	for _, addr := range []string{c.NameServer.Listen, c.Remoting.Listen, c.GRPC.Listen, c.Console.Listen} {
		testenv.Eventually(t, addr+" presents the new certificate", func() bool {
			conn, err := rpc.Dial(addr, time.Minute, &tls.Config{RootCAs: ca.Pool()})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName == "renewed"
		})
	}
	awaitPage(t, nil, "http://"+c.Console.Listen+"/api/v1/node", "CN=renewed") // permissive still serves plain HTTP
}

// A mismatched pair is visible in the API and the metrics, and the node recovers when the key follows.
func TestChangedFilesAreReloaded(t *testing.T) {
	setCertificateInterval(t, 10*time.Millisecond)
	ca, c := certtest.NewCA(t, "ca"), singleNode(t)
	c.Console.Cert, c.Console.Key = ca.Issue(t, "old").Files(t)
	c.Console.TLS = config.TLSEnforcing
	runNode(t, c)
	trust, api := &tls.Config{RootCAs: ca.Pool()}, c.Console.Listen+"/api/v1/node"
	awaitPage(t, nil, "http://"+api, "HTTPS is required")

	renewed := ca.Issue(t, "renewed", certtest.Valid(-time.Hour, time.Hour))
	certtest.Write(t, c.Console.Cert, renewed.Cert)
	var in inspect.Node
	err := json.Unmarshal([]byte(awaitPage(t, trust, "https://"+api, "private key does not match")), &in)
	if got := in.Certificates; err != nil || len(got) != 2 || !got[0].Generated || got[1].Subject != "CN=old" {
		t.Errorf("%v: %+v", err, got)
	}
	awaitMetric(t, trust, c.Console.Listen, "contrail_certificate_reload_failing", `"console"`, "1")

	certtest.Write(t, c.Console.Key, renewed.Key)
	awaitMetric(t, trust, c.Console.Listen, "contrail_certificate_reload_failing", `"console"`, "0")
	awaitMetric(t, trust, c.Console.Listen, "contrail_certificate_expiry_timestamp_seconds", `"console"`,
		fmt.Sprint(float64(renewed.Expiry().Unix())))
	if page := awaitPage(t, trust, "https://"+c.Console.Listen+"/metrics", ""); strings.Contains(page, `certificate="clients"`) {
		t.Error("the generated certificate has metrics")
	}
}

// A cluster of two has a leader only if its nodes can communicate, which they do while one has TLS and when both do.
func TestClusterEnablesMutualTLS(t *testing.T) {
	ca, addrs := certtest.NewCA(t, "ca"), unusedAddrs(t, 8)
	caFile, _ := ca.Files(t)
	var nodes []config.ReplicationNode
	for i := range 2 {
		nodes = append(nodes, config.ReplicationNode{ID: uint64(i + 1), Listen: addrs[i], NameServer: addrs[2+i],
			Brokers: map[string]string{"broker-a": addrs[4+i]}})
	}
	var confs [2]config.Config
	for i := range confs {
		c := config.Default()
		c.Dir, c.Console.Listen, c.Replication.ID, c.Replication.Nodes = t.TempDir(), addrs[6+i], uint64(i+1), nodes
		cert, key := ca.Issue(t, fmt.Sprint("node-", i+1)).Files(t)
		c.GRPC.Cert, c.GRPC.Key, c.GRPC.CA = cert, key, caFile
		c.Replication.TLS.Cert, c.Replication.TLS.Key, c.Replication.TLS.CA = cert, key, caFile
		confs[i] = c
	}
	expect := func(plaintextPeers string) {
		t.Helper()
		for _, c := range confs {
			awaitPage(t, nil, "http://"+c.Console.Listen+"/readyz?caughtUp", "ready\n")
			awaitMetric(t, nil, c.Console.Listen, "contrail_replication_plaintext_peers", "", plaintextPeers)
		}
	}
	confs[1].Replication.TLS.Mode = config.TLSDisabled
	runNode(t, confs[0])
	stop := runNode(t, confs[1])
	expect("1")
	stop()
	confs[1].Replication.TLS.Mode = config.TLSEnforcing
	runNode(t, confs[1])
	expect("0")

	// The nodes' identity for calls to broker ports accepts a node, and rejects a server from another CA.
	stranger := singleNode(t)
	stranger.GRPC.Cert, stranger.GRPC.Key = certtest.NewCA(t, "other").Issue(t, "stranger").Files(t)
	own, foreign := admin.BrokerAt(addrs[4], time.Minute), admin.BrokerAt(stranger.Remoting.Listen, time.Minute)
	defer own.Close()
	defer foreign.Close()
	runNode(t, stranger)
	if err := own.Connect(); err != nil {
		t.Error(err)
	}
	if err := foreign.Connect(); err == nil || !strings.Contains(err.Error(), "grpc.ca") {
		t.Errorf("got %v, want an error about grpc.ca", err)
	}
}
