package wrongport

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	// codeNotSupported is the remoting response code REQUEST_CODE_NOT_SUPPORTED.
	codeNotSupported = 3
	// maxRequest limits the remoting requests that get a response. A client starts with a small one, for a route.
	maxRequest = 64 << 10
)

// Answer reports whether the client on c speaks a protocol that belongs on another port. If so, it has answered the client, and
// the caller must close c. Otherwise it has consumed nothing.
func (g *Guide) Answer(c *sniff.Conn, at Port) bool {
	if g == nil {
		return false
	}
	p := identify(c)
	if !slices.Contains(foreign[at], p) {
		return false
	}
	busy := g.answering.Add(1) > MaxAnswers
	defer g.answering.Add(-1)
	_ = c.SetDeadline(time.Time{})
	timeout := time.AfterFunc(answerTimeout, func() { _ = c.Close() }) // net/http would overwrite a deadline
	defer timeout.Stop()
	switch {
	case busy || p == grpcOverTLS && g.tls == nil:
		g.Redirect(c.RemoteAddr().String(), at, usualPort(p))
	case p == remoting:
		g.answerRemoting(c, at)
	case p == grpcOverTLS:
		g.answerTLS(c, at)
	default:
		g.answerHTTP(c, at)
	}
	return true
}

// Answerer returns Answer in the form of rpc.Options.Misdirected.
func (g *Guide) Answerer(at Port) func(net.Conn) bool {
	return func(c net.Conn) bool { return g.Answer(sniff.NewConn(c), at) }
}

// usualPort returns the port that a client probably needs if only its protocol is known.
func usualPort(p protocol) Port {
	switch p {
	case remoting:
		return NameServer
	case http1:
		return Console
	}
	return GRPC
}

// answerRemoting fails each request until the client hangs up.
func (g *Guide) answerRemoting(c net.Conn, at Port) {
	for {
		var length [4]byte
		if _, err := io.ReadFull(c, length[:]); err != nil {
			return
		}
		size := binary.BigEndian.Uint32(length[:])
		if size > maxRequest {
			g.Redirect(c.RemoteAddr().String(), at, Broker)
			return
		}
		var f wire.Frame
		request := make([]byte, size)
		if _, err := io.ReadFull(c, request); err != nil || f.Decode(request) != nil {
			return
		}
		needs := NameServer
		if IsForBroker(f.Code) {
			needs = Broker
		}
		text := g.Redirect(c.RemoteAddr().String(), at, needs)
		if f.Oneway() || f.Response() {
			continue
		}
		w := wire.Response(nil, f.Type, f.Opaque, codeNotSupported, text)
		if _, err := c.Write(w.End(0)); err != nil {
			return
		}
	}
}

// IsForBroker reports whether a remoting request is one with which a client or a tool usually starts to use a broker.
func IsForBroker(code int32) bool {
	switch code {
	case wire.SendMessage, wire.SendMessageV2, wire.PullMessage, wire.Heartbeat, wire.UpdateTopic, wire.UpdateGroup,
		wire.AllTopicConfig, wire.BrokerConfig, wire.BrokerRuntimeInfo:
		return true
	}
	return code >= wire.BrokerGroupInfo // Contrail's extensions, and pops
}

func (g *Guide) answerTLS(c net.Conn, at Port) {
	secured := tls.Server(c, g.tls)
	if secured.Handshake() != nil { // the client probably does not trust the certificate
		g.Redirect(c.RemoteAddr().String(), at, GRPC)
		return
	}
	g.answerHTTP(sniff.NewConn(secured), at)
}

// answerHTTP fails the requests on c, which may use HTTP/1 or HTTP/2, and returns when c is closed.
func (g *Guide) answerHTTP(c net.Conn, at Port) {
	l := &oneConn{conn: c, addr: c.LocalAddr(), closed: make(chan struct{})}
	s := &http.Server{MaxHeaderBytes: 16 << 10, Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 16},
		ErrorLog: log.New(io.Discard, "", 0), // it is not rate-limited
		Handler:  http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.Reject(w, r, at) })}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	_ = s.Serve(l) // it always ends with net.ErrClosed
}

// PortOf returns the port that serves an HTTP or gRPC request for path.
func PortOf(path string) Port {
	switch {
	case strings.HasPrefix(path, "/apache.rocketmq."), strings.HasPrefix(path, "/grpc."):
		return GRPC
	case strings.HasPrefix(path, "/opentelemetry."), path == "/v1/traces", path == "/v1/logs", path == "/v1/metrics":
		return OTLP
	}
	return Console
}

// Reject fails an HTTP or gRPC request that has arrived at the wrong port.
func (g *Guide) Reject(w http.ResponseWriter, r *http.Request, at Port) {
	text := "the console serves only HTTP/1.1"
	if needs := PortOf(r.URL.Path); needs != at {
		text = g.Redirect(r.RemoteAddr, at, needs)
	}
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		w.Header().Set("Connection", "close")
		http.Error(w, text, http.StatusMisdirectedRequest)
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Grpc-Status", strconv.Itoa(int(codes.Unimplemented)))
	w.Header().Set("Grpc-Message", text)
}

// Redirecting returns h, except that it rejects the requests that belong on the port other.
func (g *Guide) Redirecting(h http.Handler, at, other Port) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && PortOf(r.URL.Path) == other {
			g.Reject(w, r, at)
			return
		}
		h.ServeHTTP(w, r)
	})
}
