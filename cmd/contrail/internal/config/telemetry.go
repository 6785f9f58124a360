package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/ui/server"
)

// receiver is an OpenTelemetry receiver.
type receiver struct {
	Endpoint string            `yaml:"endpoint"` // http(s)://host:port; empty: nothing is sent
	Protocol string            `yaml:"protocol"` // grpc or http
	Headers  map[string]string `yaml:"headers"`  // of each request; they may be secret, so they are never told
}

// trailReceiver gets a sample of the messages' spans.
type trailReceiver struct {
	receiver `yaml:",inline"`
	Sample   float64 `yaml:"sample"` // of messages, 0 to 1
}

const sampleDefault = 0.01

// check names the field, its value and what is possible.
func (r *receiver) check(field string) error {
	if r.Protocol != telemetry.ProtocolGRPC && r.Protocol != telemetry.ProtocolHTTP {
		return fmt.Errorf("%s.protocol: %q; possible are grpc, http", field, r.Protocol)
	}
	for name := range r.Headers {
		if !isHeaderName(name) {
			return fmt.Errorf("%s.headers: %q; letters, digits, - and _ are possible in a name", field, name)
		}
		if strings.ContainsAny(r.Headers[name], "\r\n\x00") {
			return fmt.Errorf("%s.headers.%s: the value has a line break; one line is possible", field, name)
		}
	}
	if r.Endpoint == "" {
		return nil
	}
	if _, err := telemetry.Address(r.Endpoint, r.Protocol); err != nil {
		return fmt.Errorf("%s.%w", field, err)
	}
	return nil
}

func isHeaderName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_'
	})
}

func (c *Config) checkTelemetry() error {
	t := &c.Trail.OTLP
	if err := errors.Join(c.Telemetry.check("telemetry"), t.check("trail.otlp")); err != nil {
		return err
	}
	if !(t.Sample >= 0 && t.Sample <= 1) { // NaN is neither
		return fmt.Errorf("trail.otlp.sample: %v; from 0 to 1 are possible", t.Sample)
	}
	if t.Endpoint != "" && c.Trail.Engine == TrailOff {
		return errors.New("trail.otlp.endpoint: the spans are made of the trail, and trail.engine is off; possible are another engine or no endpoint")
	}
	return nil
}

// checkTraceURL refuses what would be no link to a trace.
func checkTraceURL(text string) error {
	const id = server.TracePlaceholder
	if text == "" {
		return nil
	}
	u, err := url.Parse(strings.ReplaceAll(text, id, "0"))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || !strings.Contains(text, id) {
		return fmt.Errorf("console.traceURL: %q; possible is an address with %s in it, like https://jaeger.example/trace/%s",
			text, id, id)
	}
	return nil
}
