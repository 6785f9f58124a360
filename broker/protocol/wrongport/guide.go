// Package wrongport directs a client that has connected to the wrong port to the right one, in the client's own protocol, and logs
// the mistake. It never serves a request, so a port exposes nothing more than the numbers of the others.
//
// A connection is handled on the caller's goroutine, for at most answerTimeout.
//
// For other clients that cannot connect, broker/observe/missing remembers the topics that they request in vain, and
// diagnostics/live/missing_topics.go reports them.
package wrongport

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
)

// A Port is the role of one of a node's ports.
type Port string

// The ports, as texts name them.
const (
	NameServer Port = "name server"
	Broker     Port = "remoting broker"
	GRPC       Port = "gRPC"
	Console    Port = "console"
	OTLP       Port = "OTLP"
)

// advice describes the clients of each port, and the setting that opens it.
var advice = map[Port]struct{ clients, setting string }{
	NameServer: {"a remoting client's name server address", "nameServer.listen"},
	Broker:     {"a request to a broker", "remoting.listen"},
	GRPC:       {"a RocketMQ gRPC client", "grpc.listen"},
	Console:    {"a browser or an HTTP client", "console.listen"},
	OTLP:       {"an OpenTelemetry exporter", "otlp.listen"},
}

const (
	// MaxAnswers limits the connections that are being handled. Further ones are logged and closed.
	MaxAnswers = 64

	answerTimeout = 10 * time.Second
	warnInterval  = time.Minute // for each pair of ports
)

// A Guide responds to the misdirected clients of all of a node's ports. A nil Guide recognizes none. It is safe for concurrent use.
type Guide struct {
	listens   func(Port) string
	tls       *tls.Config
	warnings  *limitlog.Log
	answering atomic.Int32
}

// New returns a Guide. listens returns the address of a port, or "" if it is closed. config must offer HTTP/2. If it is nil, gRPC
// clients that use TLS are only logged.
func New(listens func(Port) string, config *tls.Config, log *slog.Logger) *Guide {
	return &Guide{listens: listens, tls: config, warnings: limitlog.New(log, "")}
}

// Redirect logs that peer has connected to one port but needs another, and returns the text of the error for that client.
func (g *Guide) Redirect(peer string, at, needs Port) string {
	text := g.Directions(at, needs)
	if g != nil {
		g.warnings.Warn(string(at+needs), warnInterval, "a client connected to the wrong port", "peer", peer, "problem", text)
	}
	return text
}

// Directions is like Redirect, but logs nothing.
func (g *Guide) Directions(at, needs Port) string {
	a := advice[needs]
	text := fmt.Sprintf("this is Contrail's %s port; %s needs the %s port", at, a.clients, needs)
	if g == nil {
		return text
	}
	_, number, err := net.SplitHostPort(g.listens(needs))
	if err != nil {
		return fmt.Sprintf("%s, which is not open on this node (%s)", text, a.setting)
	}
	return fmt.Sprintf("%s, which is %s on this node (%s)", text, number, a.setting)
}
