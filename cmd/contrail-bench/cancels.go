package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// In the cancellation test, messages are due in batches one second apart. Half are canceled, and half of those within
// a second of their delivery time.
const (
	cancelBatches = 20
	cancelWorkers = 64
	cancelsTopic  = "Cancels"

	cancelsPerSecond = 4000            // a rate that the workers certainly reach
	cancelsMiss      = 3 * time.Second // wait after the last delivery time
)

// A cancelled is a message to cancel, with the outcome.
type cancelled struct {
	key     uint64
	due     int64
	races   bool // it is canceled within a second of its delivery time
	at      time.Time
	outcome string
}

// cancels schedules and cancels messages, and counts the wrong outcomes: a canceled message that was delivered, or
// another one that was not delivered exactly once.
func (s *timers) cancels() error {
	if s.cancelled <= 0 {
		return nil
	}
	first, list, due, err := s.cancelLoad()
	if err != nil {
		return err
	}
	s.cancelAll(list)
	time.Sleep(time.Until(time.UnixMilli(due[len(due)-1].due)) + cancelsMiss)
	delivered := map[uint64]int{}
	for q := range queues {
		if err := s.each(cancelsTopic, q, func(v message.View) {
			id := string(message.Property(v.Properties(), message.PropUniqKey))
			if n, err := strconv.ParseUint(id[len(id)-16:], 16, 64); err == nil {
				delivered[n]++
			}
		}); err != nil {
			return err
		}
	}
	return s.printCancels(first, list, delivered)
}

// A batchDue is the last key of a batch and its delivery time.
type batchDue struct {
	to  uint64
	due int64
}

func (s *timers) cancelLoad() (first uint64, list []*cancelled, batches []batchDue, err error) {
	first = keys.Load() + 1
	began := time.Now()
	window := s.window
	defer func() { s.window = window }()
	s.window = max(50*time.Millisecond, time.Duration(s.cancelled/cancelBatches)*time.Second/100_000)
	// Leave time to finish the early cancellations before the racing ones start.
	lead := time.Duration(s.cancelled/4) * time.Second / cancelsPerSecond
	for b := range cancelBatches {
		from := keys.Load() + 1
		due := began.Add(cancelBatches*(s.window+200*time.Millisecond) + lead +
			time.Duration(3+b)*time.Second).UnixMilli()
		l := produceLoad(4, 64, 1024)
		l.topic, l.due = cancelsTopic, func() int64 { return due }
		_, _, _, err = s.sent(l)
		if err != nil {
			return first, nil, nil, err
		}
		batches = append(batches, batchDue{keys.Load(), due})
		for key := from; key <= keys.Load(); key++ {
			switch key % 4 {
			case 0:
				list = append(list, &cancelled{key: key, due: due, at: time.Now()})
			case 1:
				list = append(list, &cancelled{key: key, due: due, races: true,
					at: time.UnixMilli(due).Add(rand.N(2*time.Second) - time.Second)})
			}
		}
	}
	slices.SortFunc(list, func(a, b *cancelled) int { return a.at.Compare(b.at) })
	return first, list, batches, nil
}

func (s *timers) cancelAll(list []*cancelled) {
	var mu sync.Mutex
	next := 0
	take := func() *cancelled {
		mu.Lock()
		defer mu.Unlock()
		if next == len(list) {
			return nil
		}
		next++
		return list[next-1]
	}
	var running sync.WaitGroup
	for range cancelWorkers {
		running.Go(func() {
			c := rpc.Client{Addr: s.node.addr, Timeout: 10 * time.Second}
			defer c.Close()
			for k := take(); k != nil; k = take() {
				time.Sleep(time.Until(k.at))
				k.cancel(&c)
			}
		})
	}
	running.Wait()
}

func (k *cancelled) cancel(c *rpc.Client) {
	handle := service.RecallHandle(cancelsTopic, "broker-a", k.due, fmt.Sprintf("%s%016X", keyPrefix, k.key))
	f, err := c.Do(wire.RecallMessage,
		[]rpc.Field{{Name: "producerGroup", Value: "bench_producer"}, {Name: "topic", Value: cancelsTopic},
			{Name: "recallHandle", Value: handle}}, nil)
	switch {
	case err != nil:
		k.outcome = "?"
	case f.Code == 0:
		k.outcome = service.RecallCancelled
	default:
		k.outcome = f.String(service.ReasonField)
	}
}

func (s *timers) printCancels(first uint64, list []*cancelled, delivered map[uint64]int) error {
	outcomes := map[string]int{}
	of := map[uint64]string{}
	races, won := 0, 0
	for _, k := range list {
		outcomes[k.outcome]++
		if k.races {
			races++
			if k.outcome == service.RecallCancelled {
				won++
			}
		}
		of[k.key] = k.outcome
	}
	wrong, total := 0, 0
	for key := first; key <= keys.Load(); key++ {
		total++
		want := 1
		if of[key] == service.RecallCancelled {
			want = 0
		}
		if delivered[key] != want && of[key] != "?" {
			wrong++
		}
	}
	fmt.Fprintf(s.out, "cancels: %d messages, %d canceled in time (%d of the %d that race), %d too late, %d with another result; %d wrong outcomes (goal: 0)\n",
		total, outcomes[service.RecallCancelled], won, races, outcomes[service.RecallTooLate],
		len(list)-outcomes[service.RecallCancelled]-outcomes[service.RecallTooLate], wrong)
	return nil
}

// keepAll disables retention by size in a configuration file, because retention would rewrite the pending scheduled
// messages.
func keepAll(conf string) error {
	b, err := os.ReadFile(conf)
	if err != nil {
		return err
	}
	return os.WriteFile(conf, []byte(strings.Replace(string(b), "keepBytes: 8589934592", "keepBytes: 0", 1)), 0o644)
}

// pile sends scheduled messages until the node has at least s.pending that are not yet due.
func (s *timers) pile() error {
	if s.pending <= 0 {
		return nil
	}
	c := rpc.Client{Addr: s.node.addr, Timeout: 10 * time.Second}
	defer c.Close()
	l := produceLoad(4, 64, 1024)
	l.topic = s.scheduledTopic
	l.due = func() int64 { return time.Now().Add(time.Hour + rand.N(year-2*time.Hour)).UnixMilli() }
	began, sent := time.Now(), uint64(0)
	for {
		w, err := s.waiting(&c)
		if err != nil {
			return err
		}
		if int64(w.Pending) >= s.pending {
			u, err := read(s.node.pid)
			fmt.Fprintf(s.out, "pending: %d messages, %.0f/s accepted, %d MiB of memory (goal: 400 MiB at 10 million)\n",
				w.Pending, float64(sent)/time.Since(began).Seconds(), u.rss>>20)
			return err
		}
		n, _, _, err := s.sent(l)
		if err != nil {
			return err
		}
		sent += n
	}
}
