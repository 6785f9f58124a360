// Command stager plays parts of a staged incident with the unmodified Go client: stager produce|consume NAME=VALUE …
// [+ produce|consume NAME=VALUE …]. Parts behind a + are played at the same time. Java's contrail.Stager takes the
// same. It ends when all parts are played, or is killed.
package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

// part holds a part's settings. From the time in "then" (Unix milliseconds) on, then.NAME replaces NAME.
type part map[string]string

func (p part) text(name, otherwise string) string {
	if v, ok := p["then."+name]; ok && time.Now().UnixMilli() >= int64(p.number("then", 0)) {
		return v
	}
	if v, ok := p[name]; ok {
		return v
	}
	return otherwise
}

func (p part) number(name string, otherwise int) int {
	n, err := strconv.Atoi(p.text(name, strconv.Itoa(otherwise)))
	must(err, name)
	return n
}

func (p part) millis(name string) time.Duration {
	return time.Duration(p.number(name, 0)) * time.Millisecond
}

func must(err error, what string) {
	if err != nil {
		fmt.Fprintln(os.Stderr, what+":", err)
		os.Exit(1)
	}
}

func main() {
	rlog.SetLogLevel("error")
	var all sync.WaitGroup
	for args := os.Args[1:]; len(args) > 0; {
		end := slices.Index(args, "+")
		if end < 0 {
			end = len(args)
		}
		part := args[:end]
		all.Go(func() { play(part[0], part[1:]) })
		args = args[min(end+1, len(args)):]
	}
	all.Wait()
}

func play(name string, args []string) {
	p := part{}
	for _, a := range args {
		name, value, _ := strings.Cut(a, "=")
		p[name] = value
	}
	switch name {
	case "produce":
		p.produce()
	case "consume":
		p.consume()
	default:
		must(fmt.Errorf("no part %q", name), "stager")
	}
}

// produce sends count messages (0: without end), one every so many ms, and prints their IDs. Keys are key-N; so many of
// ten messages as hot says have the key alone, and go to the queue of this key.
func (p part) produce() {
	c, err := rmq.NewProducer(producer.WithNameServer([]string{p["ns"]}),
		producer.WithGroupName(p.text("group", "p-staged")), producer.WithInstanceName(p.text("instance", "p")),
		producer.WithRetry(2), producer.WithQueueSelector(p.selector()))
	must(err, "producer")
	must(c.Start(), "start")
	noise := rand.NewChaCha8([32]byte{}) // else the client would compress the bodies to nothing
	next, key := time.Now(), p.text("key", "key")
	for i := 0; p.number("count", 1) == 0 || i < p.number("count", 1); i++ {
		body := make([]byte, p.number("bytes", 10))
		_, _ = noise.Read(body)
		m := primitive.NewMessage(p["topic"], body).WithTag(p["tag"])
		if i%10 < p.number("hot", 0) {
			m.WithKeys([]string{key}).WithShardingKey(key)
		} else {
			m.WithKeys([]string{key + "-" + strconv.Itoa(i)})
		}
		if key, value, ok := strings.Cut(p["property"], ":"); ok {
			m.WithProperty(key, value)
		}
		r, err := c.SendSync(context.Background(), m)
		switch {
		case err == nil:
			fmt.Println(r.MsgID)
		case p.number("count", 1) > 0:
			must(err, "send")
		default: // without end it goes on: a busy machine may refuse one
			fmt.Fprintln(os.Stderr, err)
		}
		next = next.Add(p.millis("every"))
		time.Sleep(time.Until(next))
	}
	must(c.Shutdown(), "shutdown")
}

func (p part) selector() producer.QueueSelector {
	if p["hot"] != "" {
		return producer.NewHashQueueSelector()
	}
	return producer.NewRoundRobinQueueSelector()
}

// sender sends on to the topic that "to" names what its process has consumed.
func (p part) sender() func(m *primitive.MessageExt) {
	if p["to"] == "" {
		return func(*primitive.MessageExt) {}
	}
	c, err := rmq.NewProducer(producer.WithNameServer([]string{p["ns"]}), producer.WithRetry(2),
		producer.WithGroupName(p["group"]+"-sends"), producer.WithInstanceName(p.text("instance", "c")))
	must(err, "producer")
	must(c.Start(), "start")
	return func(m *primitive.MessageExt) {
		_, err := c.SendSync(context.Background(), primitive.NewMessage(p["to"], m.Body))
		must(err, "send on")
	}
}

// failed is what a handler says that could not consume a message. In order, the queue has to wait.
func (p part) failed() consumer.ConsumeResult {
	if p["orderly"] != "" {
		return consumer.SuspendCurrentQueueAMoment
	}
	return consumer.ConsumeRetryLater
}

// consume consumes with so many threads, each message in so many ms, and prints their IDs; it ends after count messages
// (0: never). Keys that begin with fail are not consumed. With blocks, one message never finishes.
func (p part) consume() {
	send := p.sender()
	from := consumer.ConsumeFromFirstOffset
	if p["from"] == "last" {
		from = consumer.ConsumeFromLastOffset
	}
	c, err := rmq.NewPushConsumer(consumer.WithNameServer([]string{p["ns"]}), consumer.WithGroupName(p["group"]),
		consumer.WithInstance(p.text("instance", "c")), consumer.WithConsumeFromWhere(from),
		consumer.WithConsumerOrder(p["orderly"] != ""), consumer.WithMaxReconsumeTimes(int32(p.number("retries", 16))),
		consumer.WithConsumeGoroutineNums(p.number("threads", 20)))
	must(err, "consumer")
	got := make(chan struct{}, 1)
	var blocked atomic.Bool
	must(c.Subscribe(p["topic"], consumer.MessageSelector{Type: consumer.TAG, Expression: p.text("tags", "*")},
		func(_ context.Context, all ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			for _, m := range all {
				time.Sleep(p.millis("takes"))
				if p.text("blocks", "") != "" && !blocked.Swap(true) {
					select {}
				}
				if fail := p.text("fail", ""); fail != "" && strings.HasPrefix(m.GetKeys(), fail) {
					return p.failed(), nil
				}
				send(m)
				fmt.Println(m.MsgId)
				got <- struct{}{}
			}
			return consumer.ConsumeSuccess, nil
		}), "subscribe")
	must(c.Start(), "start")
	for i := 0; p.number("count", 0) == 0 || i < p.number("count", 0); i++ {
		<-got
	}
	must(c.Shutdown(), "shutdown")
}
