package wiring

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/tracing/receiver"
)

const (
	// The receiver gets this share of the broker's memory, within these bounds.
	otlpPercent   = 12
	minOTLPMemory = 32 << 20
	maxOTLPMemory = 256 << 20

	maxOTLPConnections = 10_000 // further ones wait to be accepted
	lastReportsTimeout = 2 * time.Second
)

// A Receiver describes the port on which applications report the calls of their handlers.
type Receiver struct {
	Listen       string
	TLS          *tls.Config // nil for plaintext only
	Identify     func(*http.Request) (receiver.Sender, error)
	Guide        *wrongport.Guide
	BrokerMemory int
	Metrics      prometheus.Registerer
}

// StartReceiver opens that port, and adds what closes it to list.
func (t *Trail) StartReceiver(ctx context.Context, o Receiver, list *stops.List) error {
	log := t.Groups.Log
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return fmt.Errorf("otlp.listen: %w", err)
	}
	addr := l.Addr()
	l = netutil.LimitListener(socket.Reserving(l, socket.Clients, nil), maxOTLPConnections)
	if o.TLS != nil {
		l = sniff.Listen(l, sniff.Options{TLS: o.TLS, Warnings: limitlog.New(log, "OTLP receiver: ")})
	}
	r := receiver.New(receiver.Options{Replicas: t.set.AttemptWriters(), Find: t.set.Store().AttemptsWith,
		Topics: t.set.Store().TopicsOf, Identify: o.Identify,
		MemoryBytes: min(max(o.BrokerMemory/100*otlpPercent, minOTLPMemory), maxOTLPMemory), Metrics: o.Metrics, Log: log})
	h := &http.Server{Handler: o.Guide.Redirecting(r, wrongport.OTLP, wrongport.GRPC),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10, Protocols: new(http.Protocols),
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 16}}
	h.Protocols.SetHTTP1(true)
	h.Protocols.SetHTTP2(true)
	h.Protocols.SetUnencryptedHTTP2(true)
	go func() {
		if err := h.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("OTLP receiver failed", "err", err)
		}
	}()
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	stopped := make(chan struct{})
	go func() { r.Run(running, lastReportsTimeout); close(stopped) }()
	list.Add(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = h.Shutdown(ctx) // a slow sender repeats its request
		err := h.Close()
		stop()
		<-stopped
		return err
	})
	log.Info("OTLP receiver listening", "address", addr)
	return nil
}
