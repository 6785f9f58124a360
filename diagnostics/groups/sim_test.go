package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

const start = 1_790_000_000 * second

// A worker models a RocketMQ consumer. It pulls all available messages and processes them on several threads. It
// commits the lowest unfinished offset with each pull and every few seconds.
type worker struct {
	id      string
	queue   int32
	micros  int64 // per message
	threads int
	every   int64 // µs between messages of its queue
	pops    bool  // acknowledges each message individually
	stuckAt int64 // when it hangs, in µs after the start; 0 for never
}

const commitEvery = 5 * second

// run simulates the workers and returns the snapshot that the trail would produce.
func run(seconds int64, all ...worker) *Snapshot {
	to := start + seconds*second
	snap := &Snapshot{FromMicros: start, ToMicros: to, NowMicros: to, StepMicros: 10 * second}
	snap.Group = inspect.Group{Name: "billing", Online: true, Model: "CLUSTERING", ConsumeType: "CONSUME_PASSIVELY",
		Subscriptions: []inspect.Subscription{{Topic: "orders", Type: "TAG", Expression: "*"}}, Consistent: true,
		ConsumeEnable: true}
	snap.Work.WorkMicros, snap.Work.SampleMicros = start, start
	for i := range all {
		snap.add(&all[i])
	}
	slices.SortStableFunc(snap.Work.Deliveries,
		func(a, b trail.Delivery) int { return cmp.Compare(a.SentMicros, b.SentMicros) })
	slices.SortStableFunc(snap.Work.Settlements,
		func(a, b trail.Settlement) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	snap.steps()
	return snap
}

// steps aggregates deliveries, settlements and arrivals by queue and step, as the store does. A message arrives at the
// time of its delivery.
func (snap *Snapshot) steps() {
	taken, arrived, settled := map[trail.TakenStep]int{}, map[trail.ArrivedStep]int{}, map[trail.SettledStep]int{}
	for _, d := range snap.Work.Deliveries {
		ref := trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}
		at := d.SentMicros / snap.StepMicros * snap.StepMicros
		k := trail.TakenStep{QueueRef: ref, AtMicros: at, Client: d.Client}
		i, ok := taken[k]
		if !ok {
			i = len(snap.Work.Taken)
			taken[k] = i
			k.FirstMicros = d.SentMicros
			snap.Work.Taken = append(snap.Work.Taken, k)
		}
		snap.Work.Taken[i].LastMicros, snap.Work.Taken[i].To = d.SentMicros, d.To
		a := trail.ArrivedStep{QueueRef: ref, AtMicros: at}
		i, ok = arrived[a]
		if !ok {
			i = len(snap.Work.Arrived)
			arrived[a] = i
			a.From = d.From
			snap.Work.Arrived = append(snap.Work.Arrived, a)
		}
		snap.Work.Arrived[i].To, snap.Work.Arrived[i].LastStore = d.To, d.SentMicros
	}
	for _, s := range snap.Work.Settlements {
		k := trail.SettledStep{QueueRef: trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID},
			AtMicros: s.AtMicros / snap.StepMicros * snap.StepMicros}
		i, ok := settled[k]
		if !ok {
			i = len(snap.Work.Settled)
			settled[k] = i
			k.From = s.From
			snap.Work.Settled = append(snap.Work.Settled, k)
		}
		snap.Work.Settled[i].To = s.To
		snap.Work.Settled[i].Acknowledged += uint64(s.To - s.From)
	}
	slices.SortStableFunc(snap.Work.Taken,
		func(a, b trail.TakenStep) int {
			return cmp.Or(trail.CompareQueues(a.QueueRef, b.QueueRef), cmp.Compare(a.FirstMicros, b.FirstMicros))
		})
}

func (snap *Snapshot) add(w *worker) {
	work := trail.MemberWork{Client: w.id, Addr: "10.0.0.1:1", Language: "JAVA", Version: "V5_3_2",
		Protocol: "remoting"}
	if w.pops {
		work.Protocol = byGRPC
	}
	free := make([]int64, max(w.threads, 1)) // when each thread is free
	done := []int64{}                        // when each message was finished
	committed, nextCommit := int64(0), start+commitEvery
	commit := func(at int64) {
		if w.pops {
			return
		}
		offset := committed
		for offset < int64(len(done)) && done[offset] <= at {
			offset++
		}
		if offset > committed {
			snap.settle(w, committed, offset, at)
			work.Acknowledged += uint64(offset - committed)
			committed = offset
		}
	}
	for i := int64(0); start+i*w.every < snap.ToMicros; i++ {
		at := start + i*w.every
		for ; nextCommit < at; nextCommit += commitEvery {
			commit(nextCommit)
		}
		snap.Work.Deliveries = append(snap.Work.Deliveries, trail.Delivery{Broker: "broker-a", Topic: "orders",
			QueueID: w.queue, From: i, To: i + 1, Client: w.id, Protocol: work.Protocol, SentMicros: at, Messages: 1})
		work.Taken++
		thread := 0
		for j := range free {
			if free[j] < free[thread] {
				thread = j
			}
		}
		end := max(free[thread], at) + w.micros
		if w.stuckAt > 0 && at >= start+w.stuckAt {
			end = snap.ToMicros + 1
		}
		free[thread], done = end, append(done, end)
		if w.pops && end <= snap.ToMicros {
			snap.settle(w, i, i+1, end)
			work.Acknowledged++
		}
		commit(at + 1000)
	}
	snap.Work.Members = append(snap.Work.Members, work)
	snap.Group.Members = append(snap.Group.Members, inspect.Member{ClientID: w.id, Addr: work.Addr, Protocol: work.Protocol, Language: "JAVA",
		Version: "V5_3_2", ConnectedAt: start/1000 - 3600_000, ConsumeType: snap.Group.ConsumeType, Model: "CLUSTERING",
		Subscriptions: snap.Group.Subscriptions})
	q := inspect.GroupQueue{Broker: "broker-a", Topic: "orders", QueueID: w.queue, Max: int64(len(done)),
		Committed: committed, Lag: int64(len(done)) - committed, InFlight: int64(len(done)) - committed, Client: w.id,
		LastPull: snap.ToMicros / 1000}
	if w.pops {
		q.LastPull = 0
	}
	snap.Group.Queues = append(snap.Group.Queues, q)
	snap.Group.LagMessages += q.Lag
}

func (snap *Snapshot) settle(w *worker, from, to, at int64) {
	snap.Work.Settlements = append(snap.Work.Settlements, trail.Settlement{Broker: "broker-a", Topic: "orders",
		QueueID: w.queue, From: from, To: to, Outcome: acknowledged, Client: w.id, AtMicros: at})
}
