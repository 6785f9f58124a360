package core

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestOutCountersAreBounded(t *testing.T) {
	var o OutCounters
	for i := range maxOutPairs + 10 {
		o.add("t", fmt.Sprint("g", i), 2, 5)
	}
	o.add("t", "g0", 1, 1)
	got := o.List(func(OutPair) bool { return false })
	i := slices.IndexFunc(got, func(v inspect.Out) bool { return v.Topic == OverflowLabel })
	if len(got) != maxOutPairs+1 || i < 0 || got[i].Messages != 20 || got[i].Bytes != 50 || o.OfGroup("g0") != 3 ||
		len(o.groups) != maxOutPairs {
		t.Errorf("%d counters, %d groups", len(got), len(o.groups))
	}
}

// Concurrent updates lose no counts.
func TestOutCountersConcurrent(t *testing.T) {
	var o OutCounters
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for i := range 1000 {
				o.add("t", fmt.Sprint(i%7), 1, 3)
			}
		})
	}
	all.Wait()
	messages, bytes := int64(0), int64(0)
	for _, v := range o.List(func(OutPair) bool { return false }) {
		messages, bytes = messages+v.Messages, bytes+v.Bytes
	}
	if messages != 8000 || bytes != 24_000 || o.OfGroup("0") != 8*143 {
		t.Errorf("%d messages, %d bytes, %d of group 0", messages, bytes, o.OfGroup("0"))
	}
}

func TestOutCountersDoNotAllocate(t *testing.T) {
	var o OutCounters
	o.add("topic", "group", 1, 1)
	if n := testing.AllocsPerRun(1000, func() { o.add("topic", "group", 32, 1000) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkCountOut(b *testing.B) {
	var o OutCounters
	b.ReportAllocs()
	for b.Loop() {
		o.add("a-topic-of-usual-length", "a-group-of-usual-length", 32, 32_000)
	}
}
