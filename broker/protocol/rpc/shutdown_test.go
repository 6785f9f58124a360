package rpc

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
)

// unscheduled is a connection whose reader loses the processor at one point, until resume is closed.
type unscheduled struct {
	net.Conn
	afterRead, beforeDeadline bool
	resume                    chan struct{}
}

func (u *unscheduled) Read(p []byte) (int, error) {
	n, err := u.Conn.Read(p)
	if u.afterRead {
		<-u.resume
	}
	return n, err
}

func (u *unscheduled) SetReadDeadline(at time.Time) error {
	if u.beforeDeadline && at.After(time.Now()) {
		<-u.resume
	}
	return u.Conn.SetReadDeadline(at)
}

// noPort is the listener of a server that is handed its connections.
type noPort struct{ net.Listener }

func (noPort) Close() error { return nil }

// shutDownBeside serves u. It begins a shutdown when the reader has lost the processor, and then lets the reader go on.
// The channel tells whether the shutdown used up its time.
func shutDownBeside(u *unscheduled, before func()) <-chan error {
	s := &Server{listener: noPort{}, conns: map[*Conn]struct{}{},
		complaints: limitlog.New(slog.New(slog.DiscardHandler), ""),
		opts:       Options{Handler: echo{make(chan struct{}, 1), make(chan struct{}, 1)}, IdleTimeout: IdleTimeout}}
	u.resume = make(chan struct{})
	s.start(u)
	before()
	synctest.Wait()
	over := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = s.Shutdown(ctx)
		over <- ctx.Err()
	}()
	synctest.Wait()
	close(u.resume)
	return over
}

// TestShutdownAnswersWhatWasJustRead: a request that was read is carried out, so its sender must get the answer. Else
// it sends a stored message again.
func TestShutdownAnswersWhatWasJustRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer client.Close()
		over := shutDownBeside(&unscheduled{Conn: server, afterRead: true}, func() {
			if _, err := client.Write(frame([]byte("last"))); err != nil {
				t.Fatal(err)
			}
		})
		if got := string(answer(t, client).Body); got != "last" {
			t.Errorf("the answer is %q", got)
		}
		if err := <-over; err != nil {
			t.Errorf("the shutdown used up its time: %v", err)
		}
	})
}

// TestShutdownDoesNotWaitForAnIdleClient: the reader's own deadline must not undo the one that wakes it.
func TestShutdownDoesNotWaitForAnIdleClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer client.Close()
		if err := <-shutDownBeside(&unscheduled{Conn: server, beforeDeadline: true}, func() {}); err != nil {
			t.Errorf("the shutdown used up its time: %v", err)
		}
	})
}
