package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A companySample holds the counters of a system and its load at one time.
type companySample struct {
	at                       time.Time
	cpu                      time.Duration
	written, logged, private int64
	sent, delivered          uint64
}

// sample fails if a process has exited, because its costs would be missing.
func (c *companySystem) sample(load *companyLoad) (s companySample, err error) {
	s.at, s.sent, s.delivered = time.Now(), load.sent.Load(), load.delivered.Load()
	for _, pid := range c.pids {
		for _, process := range append(childrenOf(pid), pid) {
			cpu, err := cpuOf(process)
			if err != nil {
				return s, err
			}
			s.cpu, s.written, s.private = s.cpu+cpu, s.written+writtenBy(process), s.private+anonymousMemory(process)
		}
	}
	s.logged, err = commitLogEnds(c.brokers)
	return s, err
}

// during watches the system for a period. The first figure is its CPU use.
func (c *companySystem) during(ctx context.Context, load *companyLoad, period time.Duration) ([]figure, error) {
	load.takeLatencies()
	before, err := c.sample(load)
	if err != nil {
		return nil, err
	}
	if err := sleep(ctx, period); err != nil {
		return nil, err
	}
	after, err := c.sample(load)
	if err != nil {
		return nil, err
	}
	took, sent, latencies := after.at.Sub(before.at), float64(after.sent-before.sent), load.takeLatencies()
	return []figure{
		{"Steady CPU (cores)", (after.cpu - before.cpu).Seconds() / took.Seconds(), 2},
		{"Memory without file pages (GiB)", float64(after.private) / (1 << 30), 2},
		{"Written (GB an hour)", float64(after.written-before.written) / 1e9 / took.Hours(), 1},
		{"Log of one replica (bytes per message)", float64(after.logged-before.logged) / max(1, sent), 0},
		{"Median of sends (ms)", latencies.quantile(0.5).Seconds() * 1000, 1},
		{"p99 of sends (ms)", latencies.quantile(0.99).Seconds() * 1000, 1},
		{"Sends a second", sent / took.Seconds(), 0},
		{"Deliveries a second", float64(after.delivered-before.delivered) / took.Seconds(), 0},
	}, nil
}

// commitLogEnds returns the sum of the end positions of the leaders' logs.
func commitLogEnds(brokers [][]string) (sum int64, err error) {
	for _, addrs := range brokers {
		client := rpc.Client{Addr: addrs[0], Timeout: stallTimeout}
		f, err := client.Do(wire.BrokerRuntimeInfo, nil, nil)
		client.Close()
		if err != nil {
			return 0, err
		}
		var info struct {
			Table struct {
				End int64 `json:"commitLogMaxOffset,string"`
			}
		}
		if err := json.Unmarshal(f.Body, &info); err != nil {
			return 0, fmt.Errorf("runtime information of %s: code %d, %w", addrs[0], f.Code, err)
		}
		sum += info.Table.End
	}
	return sum, nil
}
