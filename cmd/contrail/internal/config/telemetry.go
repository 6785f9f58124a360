package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/ui/api"
)

// receiver is an OpenTelemetry receiver.
type receiver struct {
	Endpoint string            `yaml:"endpoint"` // http(s)://host:port; empty disables the export
	Protocol string            `yaml:"protocol"` // grpc or http
	Headers  map[string]string `yaml:"headers"`  // added to each request; never logged
}

// A trailReceiver receives spans for a sample of the messages.
type trailReceiver struct {
	receiver `yaml:",inline"`
	Sample   float64 `yaml:"sample"` // share of the messages, from 0 to 1
}

const sampleDefault = 0.01

func (r *receiver) check(field string) error {
	if r.Protocol != telemetry.ProtocolGRPC && r.Protocol != telemetry.ProtocolHTTP {
		return fmt.Errorf("invalid %s.protocol %q: must be grpc or http", field, r.Protocol)
	}
	for name := range r.Headers {
		if !isHeaderName(name) {
			return fmt.Errorf("%s.headers: invalid name %q: use only letters, digits, - and _", field, name)
		}
		if strings.ContainsAny(r.Headers[name], "\r\n\x00") {
			return fmt.Errorf("%s.headers.%s: the value must not contain a line break or a NUL byte", field, name)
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
	if !(t.Sample >= 0 && t.Sample <= 1) { // also rejects NaN
		return fmt.Errorf("invalid trail.otlp.sample %v: must be between 0 and 1", t.Sample)
	}
	if t.Endpoint != "" && c.Trail.Engine == TrailOff {
		return errors.New("trail.otlp.endpoint requires the trail, but trail.engine is off")
	}
	if c.OTLP.Listen != "" && c.Trail.Engine == TrailOff {
		return errors.New("otlp.listen requires the trail, but trail.engine is off")
	}
	return nil
}

// checkTraceURL validates console.traceURL.
func checkTraceURL(text string) error {
	const id = api.TracePlaceholder
	if text == "" {
		return nil
	}
	u, err := url.Parse(strings.ReplaceAll(text, id, "0"))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || !strings.Contains(text, id) {
		return fmt.Errorf("invalid console.traceURL %q: must be a URL that contains %s, such as https://jaeger.example/trace/%s",
			text, id, id)
	}
	return nil
}
