package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/ship"
)

// wideTrail simulates many broker groups that ship their logs to one store.
type wideTrail struct {
	node   *target
	socket string
	stores []*clickhouse.Store

	blocks, rows atomic.Int64
}

const (
	wideSend      = 100 * time.Millisecond // interval between the messages of a broker group
	widePerStore  = 9                      // broker groups that share a connection pool
	wideTrailWarm = 2 * time.Minute        // longest wait for two blocks per group, because the first block differs
)

// wideTrails lists the numbers of broker groups to measure: that of a small cluster, and one that exceeds what a
// nine-node cluster would reasonably have.
var wideTrails = []int{3, 30}

// trail measures the load on a cluster's trail store.
func (s *wideRun) trail() error {
	node, err := startContrail(s.binary, s.dir, "trail", synced, "embedded")
	if err != nil {
		return err
	}
	defer node.stop()
	dir := filepath.Join(s.dir, "trail")
	_, err = engineOf(dir)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "the embedded engine as the store of many broker groups, each with %d messages a second\n",
		time.Second/wideSend)
	for _, groups := range wideTrails {
		w := wideTrail{node: node, socket: filepath.Join(dir, "trail", "run", "engine.sock")}
		err := w.run(s, groups)
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *wideTrail) run(s *wideRun, groups int) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	shippers := make([]*ship.Shipper, groups)
	for g := range groups {
		if g%widePerStore == 0 {
			o := clickhouse.Options{Dial: func(ctx context.Context) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "unix", w.socket)
			}}
			store, err := clickhouse.Open(ctx, o)
			if err != nil {
				return err
			}
			defer store.Close()
			w.stores = append(w.stores, store)
		}
		log, disk := derivetest.NewLog(), vfs.NewMem()
		broker := fmt.Sprintf("wide-%d-%d", groups, g)
		shipper, err := ship.New(ship.Options{Log: log, Store: w.stores[g/widePerStore], FS: disk, Dir: "ship",
			Broker: broker, Node: broker, Shipped: w.shipped})
		if err != nil {
			return err
		}
		shippers[g] = shipper
		running.Go(func() { _ = shipper.Run(ctx) })
		running.Go(func() { send(ctx, log, g, groups) })
	}
	for began := time.Now(); w.blocks.Load() < int64(2*groups) && time.Since(began) < wideTrailWarm; {
		time.Sleep(100 * time.Millisecond)
	}
	blocks, rows, cpu, began := w.blocks.Load(), w.rows.Load(), childrenCPU(w.node.pid), time.Now()
	time.Sleep(s.window)
	took := time.Since(began).Seconds()
	blocks, rows, cpu = w.blocks.Load()-blocks, w.rows.Load()-rows, childrenCPU(w.node.pid)-cpu
	var late time.Duration
	for _, shipper := range shippers {
		st := shipper.Status()
		late = max(late, time.Duration(st.LagMicros)*time.Microsecond)
		if st.LastError != "" {
			return errors.New(st.LastError)
		}
	}
	fmt.Fprintf(s.out, "  %4d broker groups: %5.1f blocks/s, %6.0f messages/s, %5.2f cores, largest lag %s\n",
		groups, float64(blocks)/took, float64(rows)/took, cpu.Seconds()/took, late.Round(100*time.Millisecond))
	return nil
}

func (w *wideTrail) shipped(_ time.Time, rows, _, _ int, err error) {
	if err == nil {
		w.blocks.Add(1)
		w.rows.Add(int64(rows))
	}
}

// send produces the messages of one broker group. The groups are staggered in time.
func send(ctx context.Context, log *derivetest.Log, g, groups int) {
	time.Sleep(wideSend * time.Duration(g) / time.Duration(groups))
	tick := time.NewTicker(wideSend)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			r := log.Append(now.UnixMicro(), nil, derivetest.Message{Topic: fmt.Sprintf("topic-%d", g%100),
				ID: fmt.Sprintf("7F000001%04X2A9F4B1C%012X", g, n), Tag: "paid", Keys: fmt.Sprintf("order-%d", n),
				BornMillis: now.UnixMilli()})
			if r.Index%1000 == 0 {
				log.Drop(r.Index - 500)
			}
		}
	}
}
