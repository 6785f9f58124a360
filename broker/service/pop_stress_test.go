package service

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Concurrent clients must never produce a log record that cannot be applied, because that would stop the replica. The
// test mixes ordered and unordered pops, valid, late, duplicate and forged acks, visibility changes, revivals,
// send-backs, resets and group deletions on one queue.
func TestRandomConcurrentOperations(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log", shortDelays)
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 200)
	var clients sync.WaitGroup
	for i := range 8 {
		clients.Go(func() { runRandomOps(t, s, rand.New(rand.NewPCG(7, uint64(i))), fmt.Sprint("g", i%3)) })
	}
	clients.Wait()
	if err := s.Shard().Failed(); err != nil {
		t.Fatal(err)
	}
	want := s.Shard().Deliveries().Counts()
	if want.Popped == 0 || want.Acked == 0 || want.Changed == 0 || want.SentBacks == 0 {
		t.Errorf("counts %+v", want)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, "log", shortDelays) // replays the whole log
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func runRandomOps(t *testing.T, s *Service, rnd *rand.Rand, group string) {
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	ours := func(r *pop.Request) { r.Group = group }
	var got []received
	for range 150 {
		switch op := rnd.IntN(100); {
		case op < 40:
			change := invisible(1 + rnd.Int64N(40))
			r := popRequest(c, 1+rnd.Int32N(8), change, longPoll(rnd.Int64N(20)), ours)
			if op < 8 {
				r.Order, r.Attempt = true, fmt.Sprint(rnd.IntN(3))
			}
			if a := popOnce(s, r); a.Code == core.CodeSuccess {
				got = append(got, withReceipts(t, a)...)
				a.Release()
			}
		case op < 80 && len(got) > 0:
			g := got[rnd.IntN(len(got))]
			r := g.ack(c)
			r.Group = group
			if g.topic != "orders" {
				r.Topic = pop.RetryTopic("orders", group)
			}
			if op < 45 {
				r.Handle = pop.Handle{
					Start: rnd.Int64N(200), PopMillis: 1 + rnd.Int64N(1<<42), InvisibleMillis: 1000, Type: "0",
					Broker: "broker-a", Offset: r.Offset,
				}.String()
			}
			if op < 60 {
				_ = ackOne(s, r)
			} else {
				_, _ = changeOne(s, &pop.ChangeRequest{AckRequest: *r, InvisibleMillis: 1 + rnd.Int64N(30)})
			}
		case op < 90 && len(got) > 0:
			ch := make(chan *core.Error, 1)
			s.SendBack(c, &SendBackRequest{Group: group, Position: got[rnd.IntN(len(got))].v.Position(), DelayLevel: 1,
				MaxReconsumeTimes: -1}, func(err *core.Error) { ch <- err })
			<-ch
		case op < 98:
			_, _ = s.Offsets.Reset(ResetRequest{Group: group, Topic: "orders", QueueID: 0, Offset: rnd.Int64N(200),
				By: "test"})
		default:
			_ = s.Admin.DeleteGroup(ctx, group)
		}
	}
}
