package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

const (
	lookupTopic = "orders"
	lookupTries = 21
)

// A lookupCost describes the search for one order in a large trail.
type lookupCost struct {
	took, cpu time.Duration // medians
	bytes     float64       // of the trail's messages and its index, per message
	idBytes   float64       // of the columns of IDs and the whole index, per ID
}

// compareLookups fills a trail with small orders, once with keys and once without, and searches for some of them.
func (s *idsRun) compareLookups(ctx context.Context, out io.Writer) error {
	if s.millions == 0 {
		return nil
	}
	byKey, err := s.measureLookups(ctx, s.before, true)
	if err != nil {
		return err
	}
	byID, err := s.measureLookups(ctx, s.contrail, false)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\n| %d million messages | Three IDs | A key, before | Ratio |\n|---|--:|--:|--:|\n", s.millions)
	row := func(name string, now, before float64) {
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %.2f |\n", name, now, before, now/before)
	}
	row("Explaining one order (ms)", byID.took.Seconds()*1000, byKey.took.Seconds()*1000)
	row("Its CPU time (ms)", byID.cpu.Seconds()*1000, byKey.cpu.Seconds()*1000)
	row("Trail bytes per message", byID.bytes, byKey.bytes)
	fmt.Fprintf(out, "| Trail bytes per ID | %.1f | | |\n", byID.idBytes)
	return nil
}

func (s *idsRun) measureLookups(ctx context.Context, program string, hasKey bool) (cost lookupCost, err error) {
	d, err := deployContrail(program, 1, fmt.Sprintf("log: {ack: %s}\n", pageCache), viaRemoting, false)
	if err != nil {
		return cost, err
	}
	defer d.close()
	d.driver = contentDriver{d.driver.(remotingDriver), content{orderBody(0), hasKey}}
	if err := d.createTopic(ctx, lookupTopic); err != nil {
		return cost, err
	}
	r := &topicRun{deployment: d, topic: lookupTopic, workload: workload{protocol: viaRemoting, batch: tableBatch}, processes: childrenOf(d.pids[0])}
	first := keys.Load() + 1
	for r.sent < uint64(s.millions)*1e6 {
		if _, err := r.send(ctx, time.Second/2); err != nil {
			return cost, err
		}
	}
	r.consumed.Add(r.sent) // there is no consumer to wait for
	if err := r.awaitAll(ctx); err != nil {
		return cost, err
	}
	settled(d.pids[0])
	cost.took, cost.cpu, err = r.explainOrders(ctx, first*tableBatch, (keys.Load()+1)*tableBatch)
	if err != nil {
		return cost, err
	}
	const columns = "SELECT sum(column_data_compressed_bytes) FROM system.parts_columns WHERE active AND database = 'contrail' AND "
	all, err := d.engines[0].query(columns + "table IN ('messages', 'places')")
	if err != nil {
		return cost, err
	}
	ofIDs, err := d.engines[0].query(columns + "(table = 'places' OR table = 'messages' AND column IN ('id_hashes', 'id_shape'))")
	cost.bytes, cost.idBytes = float64(all)/float64(r.sent), float64(ofIDs)/float64(idsInOrder*r.sent)
	return cost, err
}

// explainOrders asks about random orders whose numbers are in [from, to), and returns the median time and CPU time.
func (r *topicRun) explainOrders(ctx context.Context, from, to uint64) (took, cpu time.Duration, err error) {
	var times, cpuTimes []time.Duration
	for range lookupTries {
		path := fmt.Sprintf("/explain?what=order-%016X", from+rand.Uint64N(to-from))
		q := question{name: "Explanation of an order", path: func() string { return path }, want: `"kind":"key"`}
		before, err := r.sample()
		if err != nil {
			return 0, 0, err
		}
		if err := q.ask(ctx, r.console); err != nil {
			return 0, 0, err
		}
		after, err := r.sample()
		if err != nil {
			return 0, 0, err
		}
		times, cpuTimes = append(times, after.at.Sub(before.at)), append(cpuTimes, after.cpu-before.cpu)
	}
	return median(times), median(cpuTimes), nil
}
