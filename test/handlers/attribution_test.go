//go:build exhaustive

package handlers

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

// startAll runs every kind of application with two groups. The endpoints of each list are used in turn.
func (s *stage) startAll(overHTTP, overGRPC []string) {
	for i, kind := range []string{"remoting", "spring", "grpc"} {
		s.start(kind, overHTTP[i%len(overHTTP)], kind+"a", kind+"b")
	}
	for i, groups := range [][]string{{"goa"}, {"gob"}, {"shareda", "sharedb"}} {
		s.start("go", overGRPC[i%len(overGRPC)], groups...)
	}
}

func TestErrorsOfEveryClient(t *testing.T) {
	s := newStage(t, harness.ClusterOptions{Alone: true})
	s.startAll(s.otlp, s.otlp)
	s.produce(5, time.Second, nil)
	s.checkEach(s.Nodes[0])
}

// TestErrorsThroughAKill kills a node that leads a broker group, holds a replica of the trail and receives a third of the reports.
// It loses those that it has not written, and the log records that still wait for their spans, so
// the 95% apply to all applications together.
func TestErrorsThroughAKill(t *testing.T) {
	s := newStage(t, harness.ClusterOptions{})
	s.startAll(s.otlp, s.otlp)
	var victim *harness.Node
	s.produce(30, 2*time.Second, func(round int) {
		switch round {
		case 12:
			victim = s.Leader(harness.Groups[0])
			victim.Kill()
		case 14:
			victim.Start()
		}
	})
	var sum score
	for a, got := range s.awaitScores(s.Nodes[2]) {
		if !a.ambiguous() {
			sum = score{sum.exported + got.exported, sum.right + got.right, sum.undecided + got.undecided}
		}
	}
	if t.Logf("together: %v", sum); !sum.passes() {
		t.Error("fewer than 95% of the errors are on the right attempt")
	}
}

// collectorConfig sends traces and logs to different nodes, one with each of the collector's OTLP exporters.
const collectorConfig = `
receivers:
  otlp:
    protocols:
      http: {endpoint: %q}
      grpc: {endpoint: %q}
exporters:
  otlp_grpc/contrail:
    endpoint: %q
    tls: {insecure: true}
  otlp_http/contrail:
    endpoint: %q
service:
  telemetry:
    metrics: {level: none}
  pipelines:
    traces: {receivers: [otlp], exporters: [%s/contrail]}
    logs: {receivers: [otlp], exporters: [%s/contrail]}
`

func TestErrorsThroughACollector(t *testing.T) {
	program := harness.Collector(t)
	for _, exporters := range [][2]string{{"otlp_grpc", "otlp_http"}, {"otlp_http", "otlp_grpc"}} {
		t.Run("traces by "+exporters[0], func(t *testing.T) {
			s := newStage(t, harness.ClusterOptions{})
			overHTTP, overGRPC, config := testenv.FreeAddr(t), testenv.FreeAddr(t), filepath.Join(t.TempDir(), "collector.yaml")
			text := fmt.Sprintf(collectorConfig, overHTTP, overGRPC, strings.TrimPrefix(s.otlp[1], "http://"), s.otlp[2], exporters[0], exporters[1])
			if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			harness.StartClient(t, program, "--config", config).Await("the collector to listen", func() error {
				c, err := net.Dial("tcp", overHTTP)
				if err == nil {
					c.Close()
				}
				return err
			})
			s.startAll([]string{"http://" + overHTTP}, []string{"http://" + overGRPC})
			s.produce(5, time.Second, nil)
			s.checkEach(s.Nodes[0])
		})
	}
}
