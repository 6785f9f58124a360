// Command stager simulates the applications in a staged incident, using the unmodified RocketMQ Go client.
//
//	stager produce|consume NAME=VALUE... [+ produce|consume NAME=VALUE...]
//
// Roles separated by + run concurrently, and the command exits when all of them have finished. The Java class
// contrail.Stager takes the same arguments.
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

// credentials are empty if access control is off.
var credentials = primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"), SecretKey: os.Getenv("SECRET_KEY")}

// role holds the settings of one producer or consumer. After the time in "then" (Unix milliseconds), the setting
// then.NAME overrides NAME.
type role map[string]string

func (p role) text(name, fallback string) string {
	if v, ok := p["then."+name]; ok && time.Now().UnixMilli() >= int64(p.number("then", 0)) {
		return v
	}
	if v, ok := p[name]; ok {
		return v
	}
	return fallback
}

func (p role) number(name string, fallback int) int {
	n, err := strconv.Atoi(p.text(name, strconv.Itoa(fallback)))
	must(err, name)
	return n
}

func (p role) millis(name string) time.Duration {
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
		roleArgs := args[:end]
		all.Go(func() { run(roleArgs[0], roleArgs[1:]) })
		args = args[min(end+1, len(args)):]
	}
	all.Wait()
}

func run(name string, args []string) {
	p := role{}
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
		must(fmt.Errorf("unknown role %q", name), "stager")
	}
}

// produce sends "count" messages (0 means no limit), one per "every" milliseconds, and prints their IDs. Keys have the
// form KEY-N, except that "hot" out of every ten messages have the plain key KEY and all go to one queue.
func (p role) produce() {
	c, err := rmq.NewProducer(producer.WithNameServer([]string{p["ns"]}), producer.WithCredentials(credentials),
		producer.WithGroupName(p.text("group", "p-staged")), producer.WithInstanceName(p.text("instance", "p")),
		producer.WithRetry(2), producer.WithQueueSelector(p.selector()))
	must(err, "producer")
	must(c.Start(), "start")
	noise := rand.NewChaCha8([32]byte{}) // random bodies, so that the client cannot compress them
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
		default: // an endless producer continues, because a busy broker may reject a send
			fmt.Fprintln(os.Stderr, err)
		}
		next = next.Add(p.millis("every"))
		time.Sleep(time.Until(next))
	}
	must(c.Shutdown(), "shutdown")
}

func (p role) selector() producer.QueueSelector {
	if p["hot"] != "" {
		return producer.NewHashQueueSelector()
	}
	return producer.NewRoundRobinQueueSelector()
}

// forwarder returns a function that forwards a consumed message to the topic in the "to" setting, if there is one.
func (p role) forwarder() func(m *primitive.MessageExt) {
	if p["to"] == "" {
		return func(*primitive.MessageExt) {}
	}
	c, err := rmq.NewProducer(producer.WithNameServer([]string{p["ns"]}), producer.WithCredentials(credentials),
		producer.WithRetry(2),
		producer.WithGroupName(p["group"]+"-sends"), producer.WithInstanceName(p.text("instance", "c")))
	must(err, "producer")
	must(c.Start(), "start")
	return func(m *primitive.MessageExt) {
		_, err := c.SendSync(context.Background(), primitive.NewMessage(p["to"], m.Body))
		must(err, "forward")
	}
}

// failed returns the handler's result for a message that it could not process. An orderly consumer suspends the queue. Any other
// asks for a retry after the delay level "level", or by default after the broker's delay.
func (p role) failed(ctx context.Context) consumer.ConsumeResult {
	if p["orderly"] != "" {
		return consumer.SuspendCurrentQueueAMoment
	}
	if call, ok := primitive.GetConcurrentlyCtx(ctx); ok {
		call.DelayLevelWhenNextConsume = p.number("level", 0)
	}
	return consumer.ConsumeRetryLater
}

// consume processes messages on "threads" goroutines, spending "takes" milliseconds on each, and prints their IDs, or with
// print=keys their keys. It returns after "count" messages (0 means never). Messages whose key starts with the "fail" setting fail. If "blocks"
// is set, the handler for one message never returns.
func (p role) consume() {
	send := p.forwarder()
	from := consumer.ConsumeFromFirstOffset
	if p["from"] == "last" {
		from = consumer.ConsumeFromLastOffset
	}
	c, err := rmq.NewPushConsumer(consumer.WithNameServer([]string{p["ns"]}), consumer.WithCredentials(credentials),
		consumer.WithGroupName(p["group"]),
		consumer.WithInstance(p.text("instance", "c")), consumer.WithConsumeFromWhere(from),
		consumer.WithConsumerOrder(p["orderly"] != ""), consumer.WithMaxReconsumeTimes(int32(p.number("retries", 16))),
		consumer.WithConsumeGoroutineNums(p.number("threads", 20)))
	must(err, "consumer")
	got := make(chan struct{}, 1)
	var blocked atomic.Bool
	must(c.Subscribe(p["topic"], consumer.MessageSelector{Type: consumer.TAG, Expression: p.text("tags", "*")},
		func(ctx context.Context, all ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			for _, m := range all {
				time.Sleep(p.millis("takes"))
				if p.text("blocks", "") != "" && !blocked.Swap(true) {
					select {}
				}
				if fail := p.text("fail", ""); fail != "" && strings.HasPrefix(m.GetKeys(), fail) {
					return p.failed(ctx), nil
				}
				send(m)
				if p["print"] == "keys" {
					fmt.Println(strings.TrimSpace(m.GetKeys()))
				} else {
					fmt.Println(m.MsgId)
				}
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
