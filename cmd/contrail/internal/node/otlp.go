package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"golang.org/x/net/netutil"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/reported"
	"github.com/contrailmq/contrail/tracing/receiver"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server"
)

const (
	// The receiver gets this share of the broker's memory, within these bounds.
	otlpPercent   = 12
	minOTLPMemory = 32 << 20
	maxOTLPMemory = 256 << 20

	maxOTLPConnections = 10_000 // further ones wait to be accepted
	lastReportsTimeout = 2 * time.Second
)

// startOTLP opens the port on which applications report the calls of their handlers, if it is configured.
func (n *node) startOTLP(ctx context.Context) error {
	if n.trail == nil {
		return nil
	}
	n.reported = &reported.Notes{Trail: n.trail.Read(trail.Everything), Masks: server.Masks(&n.objects), Watcher: n.startWatchingErrors(ctx)}
	if n.conf.OTLP.Listen == "" {
		return nil
	}
	l, err := net.Listen("tcp", n.conf.OTLP.Listen)
	if err != nil {
		return fmt.Errorf("otlp.listen: %w", err)
	}
	addr := l.Addr()
	l = netutil.LimitListener(l, maxOTLPConnections)
	if tls := n.clientPortTLS(n.conf.GRPC.TLS, "h2", "http/1.1"); tls != nil {
		l = sniff.Listen(l, sniff.Options{TLS: tls, Warnings: limitlog.New(n.log, "OTLP receiver: ")})
	}
	r := receiver.New(receiver.Options{Replicas: n.trail.AttemptWriters(), Find: n.trail.Store().AttemptsWith,
		Topics: n.trail.Store().TopicsOf, Identify: n.otlpSenders(),
		MemoryBytes: min(max(int(n.budget.Broker)/100*otlpPercent, minOTLPMemory), maxOTLPMemory), Metrics: n.registry, Log: n.log})
	h := &http.Server{Handler: n.redirecting(r, wrongport.OTLP, wrongport.GRPC),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10, Protocols: new(http.Protocols),
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 16}}
	h.Protocols.SetHTTP1(true)
	h.Protocols.SetHTTP2(true)
	h.Protocols.SetUnencryptedHTTP2(true)
	go func() {
		if err := h.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			n.log.Error("OTLP receiver failed", "err", err)
		}
	}()
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() { r.Run(running, lastReportsTimeout); close(stopped) }()
	n.stops.Add(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = h.Shutdown(ctx) // a slow sender repeats its request
		err := h.Close()
		stop()
		<-stopped
		return err
	})
	n.log.Info("OTLP receiver listening", "address", addr)
	return nil
}

// otlpSenders returns the function that authenticates the receiver's requests, in the same ways as the API's.
func (n *node) otlpSenders() func(*http.Request) (receiver.Sender, error) {
	people, users := n.consoleAuthenticator(), n.consoleUsers()
	identify := server.Identifier(people, &n.objects, n.log)
	return func(r *http.Request) (receiver.Sender, error) {
		if r.TLS == nil && n.conf.GRPC.TLS == config.TLSEnforcing {
			return receiver.Sender{}, &receiver.Rejection{Status: http.StatusForbidden, Text: "this node requires TLS (grpc.tls)"}
		}
		if people == nil {
			return receiver.Sender{}, nil
		}
		user, from, status, err := identify(r)
		if err != nil {
			return receiver.Sender{}, &receiver.Rejection{Status: status, Text: err.Error()}
		}
		return receiver.Sender{Name: user, MayConsume: func(topic, group string) ([]string, bool) {
			if ok := users.MayConsume(user, topic, group, from); !ok || group != "" {
				return nil, ok
			}
			t, _ := n.view.InspectTopic(topic)
			own := slices.DeleteFunc(slices.Clone(t.Groups), func(g string) bool { return !users.MayConsume(user, topic, g, from) })
			if len(own) == len(t.Groups) {
				return nil, true
			}
			return own, len(own) > 0
		}}, nil
	}
}

// notifiedFindings implements notify.Diagnoser.
func (n *node) notifiedFindings(group string) ([]findings.Finding, findings.Coverage) {
	all, coverage := n.diagnosis.findingsOf(group)
	n.reported.Describe(context.Background(), all, nil)
	return all, coverage
}
