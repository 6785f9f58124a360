// Command bookings sends orders, and books them in a pool behind its listener. It prints "created KEY", "dropped KEY" and "booked KEY".
// Each line on standard input starts the next phase: healthy, broken, fixed, late, and finally one without new orders.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

const (
	healthy int32 = iota
	broken        // the listener acknowledges half of the orders without booking them
	fixed
	late // the pool is slower than the orders arrive
	closed
)

func main() {
	nameServers := flag.String("name-servers", "127.0.0.1:9876", "addresses of the name servers, separated by semicolons")
	keyless := flag.Bool("keyless", false, "have the order's number only in the body")
	flag.Parse()
	rlog.SetLogLevel("fatal")
	resolver := primitive.NewPassthroughResolver(strings.Split(*nameServers, ";"))
	out, err := rocketmq.NewProducer(producer.WithNsResolver(resolver), producer.WithGroupName("shop"))
	must(err)
	must(out.Start())
	// send repeats a failed send with the same message, as an application does during a failover.
	send := func(topic, order string) {
		m := primitive.NewMessage(topic, fmt.Appendf(nil, `{"orderSn":"%s"}`, order))
		if !*keyless {
			m.WithKeys([]string{order})
		}
		for _, err := out.SendSync(context.Background(), m); err != nil; _, err = out.SendSync(context.Background(), m) {
			time.Sleep(100 * time.Millisecond)
		}
	}

	var phase atomic.Int32
	pool := make(chan string, 100_000)
	go func() {
		for order := range pool {
			if phase.Load() == late {
				time.Sleep(500 * time.Millisecond)
			}
			send("booked", order)
			fmt.Println("booked", order)
		}
	}()
	in, err := rocketmq.NewPushConsumer(consumer.WithNsResolver(resolver), consumer.WithGroupName("booking"),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err)
	must(in.Subscribe("paid", consumer.MessageSelector{}, func(_ context.Context, all ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range all {
			if order := strings.Split(string(m.Body), `"`)[3]; phase.Load() == broken && rand.IntN(2) == 0 {
				fmt.Println("dropped", order)
			} else {
				pool <- order
			}
		}
		return consumer.ConsumeSuccess, nil
	}))
	must(in.Start())

	go func() {
		for phase.Load() < closed {
			order := fmt.Sprint(1e17 + rand.Int64N(1e17))
			send("paid", order)
			fmt.Println("created", order)
			time.Sleep(time.Duration(50+rand.IntN(100)) * time.Millisecond)
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		phase.Add(1)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
