package main

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A remotingDriver sends with JSON headers, as the Java and Go clients do, and consumes with long-polling pulls.
type remotingDriver struct{ addr string }

func (d remotingDriver) createTopic(ctx context.Context, topic string) error {
	if err := createTopic(d.addr, topic, queues, rpc.Field{Name: "attributes", Value: "+message.type=NORMAL"}); err != nil {
		return err
	}
	return sleep(ctx, time.Second) // a proxy that asks before the name server has the topic remembers that it is missing
}

func (d remotingDriver) deleteTopic(_ context.Context, topic string) error {
	c := rpc.Client{Addr: d.addr, Timeout: time.Minute}
	defer c.Close()
	f, err := c.Do(wire.DeleteTopicInBroker, []rpc.Field{{Name: "topic", Value: topic}}, nil)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("delete topic %s: code %d %s", topic, f.Code, f.Remark)
	}
	return err
}

const firstOpaque = 1_000_000_000 // a template has space for ten digits

func (d remotingDriver) produce(topic string, i int, w workload, stop chan struct{}, r *result) error {
	return d.produceFrom(newTemplate(topic, i, content{bodyOf(tableBodyBytes), true}, w.batch), i, w, stop, r)
}

// produceFrom keeps the workload's requests in flight. After each read, it replaces the completed ones with a single write.
func (d remotingDriver) produceFrom(t template, i int, w workload, stop chan struct{}, r *result) error {
	conn, err := dialAsClient(d.addr, i)
	if err != nil {
		return err
	}
	defer conn.Close()
	if w.paced {
		return producePaced(conn, t, stop, r)
	}
	sent, free := make([]time.Time, w.inFlight()), make([]uint32, w.inFlight())
	for slot := range free {
		free[slot] = uint32(slot)
	}
	in := frameReader{conn: conn}
	var out []byte
	for {
		if !stopped(stop) {
			out = out[:0]
			now := time.Now()
			for _, slot := range free {
				out, sent[slot] = t.append(out, firstOpaque+slot, keys.Add(1)), now
			}
			free = free[:0]
			if _, err := conn.Write(out); err != nil {
				return err
			}
		}
		if len(free) == len(sent) {
			return nil
		}
		_ = conn.SetReadDeadline(time.Now().Add(stallTimeout))
		if err := in.next(func(f *wire.Frame) error {
			slot := uint32(f.Opaque) - firstOpaque
			if int(slot) >= len(sent) {
				return fmt.Errorf("response to unknown request %d", f.Opaque)
			}
			free = append(free, slot)
			r.count(f, w.batch, sent[slot])
			return nil
		}); err != nil {
			return err
		}
	}
}

// count adds the response to a send.
func (r *result) count(f *wire.Frame, messages int, sent time.Time) {
	if f.Code == 0 || f.Code >= 10 && f.Code <= 12 { // 10 to 12 report a slow disk or follower
		r.messages += uint64(messages)
		r.latencies.add(time.Since(sent))
	} else {
		r.refused, r.refusal = r.refused+1, fmt.Sprintf("code %d: %.200s", f.Code, f.Remark)
	}
}

// producePaced writes each send when it is due, unless tableInFlight are waiting for their responses.
func producePaced(conn net.Conn, t template, stop chan struct{}, r *result) error {
	var sent sync.Map // the intended time of each send in flight, by opaque
	inFlight := make(chan struct{}, tableInFlight-1)
	g, ctx := errgroup.WithContext(context.Background())
	g.Go(func() (err error) {
		defer close(inFlight)
		pace, body := pacer{paced: true}, bodyOf(tableBodyBytes)
		var out []byte
		for opaque := uint32(firstOpaque); err == nil && ctx.Err() == nil && !stopped(stop); opaque++ {
			at, body := pace.next(body)
			out = t.append(out[:0], opaque, keys.Add(1))
			copy(out[len(out)-len(body):], body)
			sent.Store(opaque, at)
			select {
			case inFlight <- struct{}{}:
				_, err = conn.Write(out)
			case <-ctx.Done():
			}
		}
		return err
	})
	g.Go(func() error {
		in, expected := frameReader{conn: conn}, uint64(0)
		for range inFlight {
			for expected++; r.messages+r.refused < expected; {
				_ = conn.SetReadDeadline(time.Now().Add(stallTimeout))
				if err := in.next(func(f *wire.Frame) error {
					if at, ok := sent.LoadAndDelete(uint32(f.Opaque)); ok {
						r.count(f, 1, at.(time.Time))
					}
					return nil
				}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return g.Wait()
}

func (d remotingDriver) consume(ctx context.Context, topic string, consumed *receipts) error {
	g, ctx := errgroup.WithContext(ctx)
	for q := range queues {
		g.Go(func() error { return d.follow(ctx, topic, q, consumed) })
	}
	return g.Wait()
}

// follow consumes a queue with long polls and offset commits, until ctx ends.
func (d remotingDriver) follow(ctx context.Context, topic string, queue int, consumed *receipts) error {
	conn, err := net.Dial("tcp", d.addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	in := frameReader{conn: conn}
	var out []byte
	for offset := int64(0); err == nil; {
		out = appendPull(out[:0], topic, queue, offset)
		_, err = conn.Write(out)
		for answered := false; !answered && err == nil; {
			err = in.next(func(f *wire.Frame) error {
				answered = true
				if f.Code == codePullNotFound || f.Code == codePullNoneMatch {
					return nil
				} else if f.Code != 0 {
					return fmt.Errorf("pull: code %d %s", f.Code, f.Remark)
				}
				n, err := eachMessage(f.Body, func(m message.View) { consumed.observe(m.Body()) })
				consumed.Add(n)
				if err == nil {
					offset, err = f.Int("nextBeginOffset", 0)
				}
				return err
			})
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// appendPull appends a long-polling pull that carries its subscription and commits the offset.
func appendPull(dst []byte, topic string, queue int, offset int64) []byte {
	w := wire.Request(dst, wire.Binary, 1, wire.PullMessage)
	for _, f := range [][2]string{{"consumerGroup", "bench_consumer"}, {"topic", topic}, {"sysFlag", "7"},
		{"suspendTimeoutMillis", "5000"}, {"subscription", "*"}, {"subVersion", "0"}, {"expressionType", "TAG"}} {
		w.String(f[0], f[1])
	}
	w.Int("queueId", int64(queue))
	w.Int("queueOffset", offset)
	w.Int("commitOffset", offset)
	w.Int("maxMsgNums", pullMessages)
	return w.End(0)
}
