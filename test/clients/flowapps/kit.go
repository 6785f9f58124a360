// Command flowapps runs ten small business applications against a RocketMQ name server.
// It records what really happened in a ledger, against which flow discovery can be judged.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

const (
	settleTime = 20 * time.Second
	faultStart = 0.4 // Faults start after this fraction of the run.
)

var (
	nameServer = flag.String("name-server", "127.0.0.1:9876", "address of the name server")
	runFor     = flag.Duration("for", 4*time.Minute, "how long to start new work")
	ledgerPath = flag.String("ledger", "ledger.jsonl", "file to write the ledger to")
	keyless    = flag.Bool("keyless", false, "put the keys into the body instead")
	listTopics = flag.Bool("topics", false, "print the topics that must exist, and exit")

	started = make(chan struct{}) // This channel is closed after startAt is set.
	startAt time.Time

	sending sync.RWMutex // Each send holds this for reading until it is in the ledger.

	mu      sync.Mutex // This mutex guards the ledger and the list of clients.
	ledger  *json.Encoder
	clients []interface{ Shutdown() error }
)

func main() {
	flag.Parse()
	if *listTopics {
		for _, a := range apps {
			for t := range strings.FieldsSeq(a.topics) {
				fmt.Println(a.qualify(t))
			}
		}
		return
	}
	rlog.SetLogLevel("error")
	f, err := os.Create(*ledgerPath)
	must(err)
	ledger = json.NewEncoder(f)
	for _, a := range apps {
		a.record("app", row{"healthy": a.healthy, "about": a.about})
		a.setup(a)
	}
	// The consumers need a moment to claim their queues before the first send.
	time.Sleep(3 * time.Second)
	startAt = time.Now()
	close(started)
	log.Print("work started")
	time.Sleep(*runFor + settleTime)

	// The mutexes stay locked, so that the exit can neither leave a send out of the ledger nor cut a line short.
	sending.Lock()
	mu.Lock()
	for _, c := range clients {
		if err := c.Shutdown(); err != nil {
			log.Printf("shutdown: %v", err)
		}
	}
	must(f.Close())
	log.Print("finished")
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// An app is one application. The kit prefixes its topics and groups with its name.
type app struct {
	name    string
	setup   func(*app)
	healthy bool
	topics  string
	about   string
}

type row map[string]any

func (a *app) qualify(name string) string { return a.name + "_" + name }

func (a *app) record(kind string, r row) {
	r["kind"], r["app"] = kind, a.name
	mu.Lock()
	defer mu.Unlock()
	must(ledger.Encode(r))
}

// fault calls start when the fault is due, and records the step that it breaks.
func (a *app) fault(from, to string, start func()) {
	go func() {
		<-started
		time.Sleep(time.Duration(faultStart * float64(*runFor)))
		a.record("fault", row{"at": time.Now().UnixMicro(), "from": a.qualify(from), "to": a.qualify(to)})
		start()
	}()
}

// A msg is a business message. The kit sets its id when it is sent or received.
type msg struct {
	id, topic, tag string
	keys           []string
	attrs          map[string]string // Attributes travel as properties and in the JSON body.
	trace          string            // This is the W3C trace ID, if the application has tracing.
	delayLevel     int
}

func newMsg(topic, tag string, keys ...string) msg { return msg{topic: topic, tag: tag, keys: keys} }

// next returns a message with the same keys, attributes and trace as m.
func (m msg) next(topic, tag string) msg {
	return msg{topic: topic, tag: tag, keys: m.keys, attrs: m.attrs, trace: m.trace}
}

func (m msg) keyed(keys ...string) msg { m.keys = keys; return m }

func (m msg) with(name, value string) msg {
	attrs := map[string]string{}
	maps.Copy(attrs, m.attrs)
	attrs[name] = value
	m.attrs = attrs
	return m
}

// A service is one instance of a program, with its own client ID and producer.
type service struct {
	app      *app
	instance string
	group    string // The consumer group is empty for sends outside a handler.
	producer rocketmq.Producer
}

// service starts a service that only sends. A name may end in an instance suffix, such as ".v2".
func (a *app) service(name string) *service {
	group, _, _ := strings.Cut(name, ".")
	s := &service{app: a, instance: a.qualify(name)}
	var err error
	s.producer, err = rocketmq.NewProducer(producer.WithNameServer([]string{*nameServer}),
		producer.WithGroupName(a.qualify(group)+"_producer"), producer.WithInstanceName(s.instance))
	must(err)
	must(s.producer.Start())
	mu.Lock()
	defer mu.Unlock()
	clients = append(clients, s.producer)
	return s
}

// send sends m, records it with its causes, and reports whether the send succeeded.
// The recorded time is the start of the send.
func (s *service) send(m msg, causes ...msg) bool {
	fields := row{"attrs": m.attrs}
	if *keyless {
		addIDs(fields, m.keys)
	}
	body, _ := json.Marshal(fields)
	out := primitive.NewMessage(s.app.qualify(m.topic), body)
	for k, v := range m.attrs {
		out.WithProperty(k, v)
	}
	if m.tag != "" {
		out.WithTag(m.tag)
	}
	if len(m.keys) > 0 && !*keyless {
		out.WithKeys(m.keys)
	}
	if m.trace != "" {
		out.WithProperty("traceparent", fmt.Sprintf("00-%s-%016x-01", m.trace, rand.Uint64()))
	}
	if m.delayLevel > 0 {
		out.WithDelayTimeLevel(m.delayLevel)
	}
	sending.RLock()
	defer sending.RUnlock()
	at := time.Now().UnixMicro()
	res, err := s.producer.SendSync(context.Background(), out)
	if err != nil || res.Status != primitive.SendOK {
		log.Printf("%s: send failed: %v, %v", s.instance, res, err)
		return false
	}
	if len(causes) == 0 {
		causes = []msg{{}}
	}
	for _, c := range causes {
		s.app.record("sent", row{"at": at, "id": res.MsgID, "topic": s.app.qualify(m.topic), "tag": m.tag,
			"keys": append([]string{}, m.keys...), "by": s.group, "cause": c.id})
	}
	return true
}

// addIDs puts keys into a body. Each kind gets a field that is named after its prefix, such as orderId for order-17, or orderIds if
// there are several. The handlers read them back from a text that is no ID.
func addIDs(body row, keys []string) {
	kinds := map[string][]string{}
	for _, key := range keys {
		kind := "biz"
		if end := strings.IndexAny(key, "-_:"); end > 0 && !strings.ContainsAny(key[:end], "0123456789") {
			kind = strings.ToLower(key[:end])
		}
		kinds[kind] = append(kinds[kind], key)
	}
	for kind, all := range kinds {
		if len(all) == 1 {
			body[kind+"Id"] = all[0]
		} else {
			body[kind+"Ids"] = all
		}
	}
	body["about"] = strings.Join(keys, " ")
}

// A handler processes a message and reports whether to acknowledge it.
type handler func(s *service, m msg) bool

// consume starts a service that handles a list of subscriptions, each written as topic or topic:tags.
// The recorded time is the start of the handler call.
func (a *app) consume(name, subscriptions string, h handler, opts ...consumer.Option) {
	group, _, _ := strings.Cut(name, ".")
	s := a.service(name)
	s.group = a.qualify(group)
	c, err := rocketmq.NewPushConsumer(append(opts, consumer.WithNameServer([]string{*nameServer}),
		consumer.WithGroupName(s.group), consumer.WithInstance(s.instance))...)
	must(err)
	for sub := range strings.FieldsSeq(subscriptions) {
		topic, tags, filtered := strings.Cut(sub, ":")
		if !filtered {
			tags = "*"
		}
		selector := consumer.MessageSelector{Type: consumer.TAG, Expression: tags}
		must(c.Subscribe(a.qualify(topic), selector, func(ctx context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			in := batch[0] // The default batch size is one.
			var body struct {
				Attrs map[string]string
				About string
			}
			must(json.Unmarshal(in.Body, &body))
			m := msg{id: in.MsgId, topic: topic, tag: in.GetTags(), keys: strings.Fields(in.GetKeys() + body.About), attrs: body.Attrs}
			if parts := strings.Split(in.GetProperty("traceparent"), "-"); len(parts) == 4 {
				m.trace = parts[1]
			}
			at := time.Now().UnixMicro()
			ok := h(s, m)
			a.record("handled", row{"at": at, "id": m.id, "group": s.group, "instance": s.instance, "ok": ok})
			if ok {
				return consumer.ConsumeSuccess, nil
			}
			if cc, found := primitive.GetConcurrentlyCtx(ctx); found {
				cc.DelayLevelWhenNextConsume = 1 // The retry comes after one second.
			}
			return consumer.ConsumeRetryLater, nil
		}))
	}
	must(c.Start())
	mu.Lock()
	defer mu.Unlock()
	clients = append(clients, c)
}

// relay returns a handler that works for lo to hi milliseconds and then sends the next step.
func relay(topic, tag string, lo, hi int) handler {
	return func(s *service, m msg) bool { work(lo, hi); return s.send(m.next(topic, tag), m) }
}

// sink is the handler of a last step.
func sink(*service, msg) bool { work(2, 15); return true }

// arrivals calls f with 1, 2, 3 and so on at random times, at the given average rate per second.
func arrivals(rate float64, f func(n int)) {
	go func() {
		<-started
		for n := 1; progress() < 1; n++ {
			go f(n)
			time.Sleep(time.Duration(rand.ExpFloat64() / rate * float64(time.Second)))
		}
	}()
}

// every calls f at a fixed interval until the program exits.
func every(d time.Duration, f func()) {
	go func() {
		<-started
		for range time.Tick(d) {
			f()
		}
	}()
}

// progress returns the elapsed fraction of the run, which exceeds 1 while work settles.
func progress() float64 { <-started; return float64(time.Since(startAt)) / float64(*runFor) }

// later calls f outside the current handler, after lo to hi milliseconds.
func later(lo, hi int, f func()) { go func() { work(lo, hi); f() }() }

func work(lo, hi int) {
	time.Sleep(time.Duration(lo*1000+rand.IntN((hi-lo)*1000+1)) * time.Microsecond)
}
func chance(p float64) bool         { return rand.Float64() < p }
func pick(from ...string) string    { return from[rand.IntN(len(from))] }
func randomID(prefix string) string { return fmt.Sprintf("%s%012x", prefix, rand.Uint64()>>16) }
func newTrace() string              { return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) }
