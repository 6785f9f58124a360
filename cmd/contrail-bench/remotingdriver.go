package main

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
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

func (d remotingDriver) produce(topic string, conn int, w workload, stop chan struct{}, r *result) error {
	var measuring atomic.Bool
	measuring.Store(true)
	l := load{topic: topic, queues: queues, inFlight: w.inFlight(), size: tableBodyBytes, json: true, keyed: w.batch}
	err := closedConn(d.addr, l, conn, &measuring, stop, r)
	r.messages *= uint64(w.batch)
	return err
}

func (d remotingDriver) consume(ctx context.Context, topic string, consumed *atomic.Uint64) error {
	g, ctx := errgroup.WithContext(ctx)
	for q := range queues {
		g.Go(func() error {
			return followQueue(ctx, d.addr, topic, q, 0, func(n uint64, _ int64) { consumed.Add(n) })
		})
	}
	return g.Wait()
}

// followQueue consumes a queue from an offset with long polls and offset commits, until ctx ends. It calls got with the
// number of messages in each response, and the next offset.
func followQueue(ctx context.Context, addr, topic string, queue int, offset int64, got func(n uint64, next int64)) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	in := frameReader{conn: conn}
	var out []byte
	for err == nil {
		out = pullFrom(out[:0], topic, queue, 32, offset, 7, 5000)
		_, err = conn.Write(out)
		for answered := false; !answered && err == nil; {
			err = in.next(func(f *wire.Frame) error {
				answered = true
				if f.Code == 19 || f.Code == 20 { // nothing new, or nothing that matches
					return nil
				}
				n, err := pulled(f, &offset)
				got(n, offset)
				return err
			})
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}
