package dev

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
)

// A running node is in this process.
type running struct {
	addresses
	node.Handle
	witness *witness // nil without a command
	keptIn  string   // the user's directory for the data; "" if the data is temporary
	cancel  context.CancelFunc
	stopped chan struct{}
	err     error // set before stopped is closed
}

// maxStarts limits the attempts to start a node. Another process can take a free port before the node listens on it.
const maxStarts = 5

// startNode returns once a node is ready. The node outlives ctx, so that an interrupted command can still shut its clients down.
func startNode(ctx context.Context, o *Options, dir string) (*running, error) {
	for attempt := 1; ; attempt++ {
		at, err := freeAddresses(listenOnLoopback, len(o.Command) == 0)
		if err != nil {
			return nil, err
		}
		c, err := configure(o, dir, at)
		if err == nil {
			err = o.LoadDefinitions(&c)
		}
		if err == nil && c.Trail.Engine == config.TrailEmbedded {
			err = fetchEngine(ctx, o.Notes)
		}
		if err != nil {
			return nil, err
		}
		n, err := start(ctx, c, len(o.Command) > 0)
		if err == nil && c.Dir != dir {
			n.keptIn = c.Dir
		}
		if !platform.Is(err, syscall.EADDRINUSE) || attempt == maxStarts {
			return n, err
		}
	}
}

func start(ctx context.Context, c config.Config, witnessed bool) (*running, error) {
	serving, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n := &running{addresses: addressesOf(&c), cancel: cancel, stopped: make(chan struct{})}
	listening := make(chan struct{})
	host := node.Host{MinGarbage: memory.LaptopGarbage, Listening: func(h node.Handle) {
		n.Handle = h
		close(listening)
	}}
	if witnessed {
		n.witness = newWitness()
		host.Witness = n.witness
	}
	go func() {
		defer close(n.stopped)
		n.err = node.ServeIn(serving, c, host)
	}()
	select {
	case <-listening: // only now is it certain that the console's port is this node's
	case <-n.stopped:
		return nil, n.stop()
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), n.stop())
	}
	if err := n.awaitReady(ctx); err != nil {
		return nil, errors.Join(err, n.stop())
	}
	return n, nil
}

const (
	readyTimeout = time.Minute
	readyPoll    = 10 * time.Millisecond
)

// awaitReady waits until the node has registered its routes, and has created the topics of its definitions file.
func (n *running) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // which uses no proxy
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.consoleURL()+"/readyz", nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return fmt.Errorf("the node did not become ready: %w", err)
		}
		_ = response.Body.Close() // only the status matters
		if response.StatusCode == http.StatusOK {
			return nil
		}
		time.Sleep(readyPoll)
	}
}

// await returns when ctx ends, or with an error if the node stops first.
func (n *running) await(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.stopped:
		return errors.New("the node has stopped")
	}
}

func (n *running) stop() error {
	n.cancel()
	<-n.stopped
	return n.err
}
