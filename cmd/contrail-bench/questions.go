package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// questionsRun fills a node's trail and times typical console queries.
type questionsRun struct {
	contrail string
	messages int64
	tries    int
}

func questionsCommand() *cobra.Command {
	var s questionsRun
	c := &cobra.Command{
		Use: "questions", Short: "Measure the latency of console queries on a large trail",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.run(cmd.OutOrStdout()) },
	}
	c.Flags().StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().Int64Var(&s.messages, "messages", 100_000_000, "number of messages in the trail, spread over a day")
	c.Flags().IntVar(&s.tries, "tries", 9, "repetitions of each query")
	return c
}

// The generated trail has one day of messages, which are delivered in ranges to one group and acknowledged. One of the
// consumers is slow.
const (
	filledTopics  = 8
	filledQueues  = 4
	filledRange   = 32
	filledMembers = 8
	filledInsert  = 250_000
	filledAgain   = 120 // attempts when merges leave no memory for an insert
	filledGroup   = "billing"
	filledSpan    = 23 * time.Hour
)

func (s *questionsRun) run(out io.Writer) error {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	t, err := startContrail(s.contrail, dir, "node1", synced, "embedded")
	if err != nil {
		return err
	}
	defer t.stop()
	e, err := engineOf(filepath.Join(dir, "node1"))
	if err != nil {
		return err
	}
	const tables = "SELECT count() FROM system.tables WHERE database = 'contrail' AND name IN ('rollup_minute_steps', 'otel_traces')"
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		n, err := e.query(tables)
		if err == nil && n == 2 {
			break
		}
		if time.Since(began) > time.Minute {
			return fmt.Errorf("the trail has no tables: %w", err)
		}
	}
	console, err := consoleOf(filepath.Join(dir, "node1.yaml"))
	if err != nil {
		return err
	}
	err = commitOffsets(t.addr)
	if err != nil {
		return err
	}
	f := filler{socket: filepath.Join(dir, "node1", "trail", "run", "engine.sock"), n: s.messages,
		begin: time.Now().Add(-filledSpan).UnixMicro(), step: filledSpan.Microseconds() / s.messages}
	began := time.Now()
	err = f.fill(out)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%d messages with their deliveries and acks inserted in %s\n\n", s.messages,
		time.Since(began).Round(time.Second))
	fmt.Fprintf(out, "%-46s %9s %9s %9s\n", "question", "median", "first", "worst")
	for _, q := range f.questions() {
		err := s.ask(out, console, &q)
		if err != nil {
			return err
		}
	}
	return nil
}

// A question is a console query. Its path may differ on each attempt.
type question struct {
	name string
	path func() string
	want string // text that the response must contain
}

func (s *questionsRun) ask(out io.Writer, console string, q *question) error {
	var took []time.Duration
	for range s.tries {
		path := q.path()
		began := time.Now()
		a, err := http.Get("http://" + console + "/api/v1" + path)
		if err != nil {
			return err
		}
		b, err := io.ReadAll(a.Body)
		a.Body.Close()
		if err != nil {
			return err
		}
		took = append(took, time.Since(began))
		if a.StatusCode != http.StatusOK || !strings.Contains(string(b), q.want) {
			return fmt.Errorf("%s: %s returned %s: %.500s", q.name, path, a.Status, b)
		}
	}
	first := took[0]
	slices.Sort(took)
	fmt.Fprintf(out, "%-46s %6d ms %6d ms %6d ms\n", q.name, took[len(took)/2].Milliseconds(), first.Milliseconds(),
		took[len(took)-1].Milliseconds())
	return nil
}

func (f *filler) questions() []question {
	fixed := func(path string) func() string { return func() string { return path } }
	last := func(d time.Duration, path string) func() string {
		return func() string {
			to := f.begin + f.n*f.step
			return fmt.Sprintf("%sfrom=%d&to=%d", path, to-d.Microseconds(), to)
		}
	}
	const found = `"answer":"found"`
	return []question{
		{"message lifecycle", func() string { return "/messages/" + f.id(rand.Int64N(f.n)) }, found},
		{"history of a key, one day",
			func() string { return "/keys/key-" + strconv.FormatInt(rand.Int64N(f.n), 10) }, found},
		{"messages of a topic, 15 minutes", last(15*time.Minute, "/messages?topic=filled-1&"), found},
		{"group page, 15 minutes", last(15*time.Minute, "/groups/"+filledGroup+"/work?"), found},
		{"group page, one day", last(filledSpan, "/groups/"+filledGroup+"/work?"), found},
		{"explanation of a group", fixed("/explain?what=" + filledGroup), filledGroup},
		{"comparison of slow messages, one hour", last(time.Hour, "/compare?set=slow&group="+filledGroup+"&"), found},
		{"comparison of slow messages, one day", last(filledSpan, "/compare?set=slow&group="+filledGroup+"&"), found},
		{"heat map, one hour", last(time.Hour, "/heatmap?group="+filledGroup+"&"), found},
		{"heat map, one day", last(filledSpan, "/heatmap?group="+filledGroup+"&"), found},
	}
}

// commitOffsets creates the topics and commits an offset for the group in each queue.
func commitOffsets(addr string) error {
	c := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
	defer c.Close()
	for i := range filledTopics {
		name := "filled-" + strconv.Itoa(i)
		err := createTopic(addr, name, filledQueues)
		if err != nil {
			return err
		}
		for q := range filledQueues {
			a, err := c.Do(wire.UpdateConsumerOffset, []rpc.Field{{Name: "consumerGroup", Value: filledGroup},
				{Name: "topic", Value: name}, {Name: "queueId", Value: strconv.Itoa(q)},
				{Name: "commitOffset", Value: "0"}}, nil)
			if err == nil && a.Code != 0 {
				err = fmt.Errorf("commit: code %d %s", a.Code, a.Remark)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// consoleOf reads the console's address from a node's configuration.
func consoleOf(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(string(b), "console: {listen: ")
	quoted, _, _ := strings.Cut(rest, "}")
	return strconv.Unquote(quoted)
}

// A filler generates rows with queries that run inside the engine.
type filler struct {
	socket         string
	n, begin, step int64 // number of messages; first time and interval in µs
}

// id returns the ID of message i in the format of remoting clients. It includes the time since the start of the month,
// which narrows a lookup.
func (f *filler) id(i int64) string {
	t := time.UnixMicro(f.begin + i*f.step).UTC()
	month := time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC)
	return fmt.Sprintf("7F00000100002A9F4B1C%08X%04X", uint32(t.Sub(month).Milliseconds()), uint16(i))
}

func (f *filler) fill(out io.Writer) error {
	for from := int64(0); from < f.n; from += filledInsert {
		n := min(filledInsert, f.n-from)
		for _, sql := range f.inserts(from, n) {
			err := f.do(sql)
			for try := 1; noMemory(err) && try < filledAgain; try++ {
				time.Sleep(time.Second)
				err = f.do(sql) // duplicate rows count once
			}
			if err != nil {
				return err
			}
		}
		if at := from + n; at%(f.n/10+1) < filledInsert {
			fmt.Fprintf(out, "%d messages inserted\n", at)
		}
	}
	return nil
}

func noMemory(err error) bool { return err != nil && strings.Contains(err.Error(), "MEMORY_LIMIT") }

func (f *filler) inserts(from, n int64) []string {
	queues := int64(filledTopics * filledQueues)
	at := fmt.Sprintf("fromUnixTimestamp64Micro(toInt64(%d + number * %d), 'UTC')", f.begin, f.step)
	messages := fmt.Sprintf(`INSERT INTO messages (id, topic, tag, keys, type, queue_id, queue_offset, position, log_index, stored_bytes, body_bytes, producer_group, producer_client,
		producer_addr, language, version, protocol, broker, node, born, received, appended, synced, acked, store_key)
		SELECT concat('7F00000100002A9F4B1C', leftPad(hex(toUInt32(toUnixTimestamp64Milli(t) - toUnixTimestamp(toDateTime(toStartOfMonth(t), 'UTC')) * 1000)), 8, '0'), leftPad(hex(toUInt16(number)), 4, '0')), concat('filled-',
			toString(number %% %[1]d)), concat('tag-', toString(number %% 7)),
		[concat('key-', toString(number))], 'normal', intDiv(number, %[1]d) %% %[2]d, intDiv(number, %[3]d),
			number * 1400, intDiv(number, 64), 1400, 900 + number %% 400, 'shop',
		concat('10.0.0.', toString(number %% 5), '@1'), '10.0.0.7:40123', 'JAVA', 'V5_5_0', 'remoting', 'broker-a',
			'node-1',
		t - toIntervalMicrosecond(900), t - toIntervalMicrosecond(400), t, t + toIntervalMicrosecond(300), t +
			toIntervalMicrosecond(500 + number %% 97), '7F00000100002A9F'
		FROM (SELECT number, %[4]s AS t FROM numbers(%[5]d, %[6]d))`, filledTopics, filledQueues, queues, at, from, n)
	// The ranges of a queue are consecutive, and each is delivered when its last message is stored.
	ranges := fmt.Sprintf(`SELECT 'broker-a', concat('filled-', toString(lane %% %[1]d)) AS topic, intDiv(lane, %[1]d) AS queue, run * %[2]d AS f, f + %[2]d, f, intDiv(f, 256), 0, '%[3]s',
		concat('10.0.1.', toString(lane %% %[4]d),
			'@1') AS client`, filledTopics, filledRange, filledGroup, filledMembers)
	lanes := fmt.Sprintf(`FROM (SELECT number %% %[1]d AS lane, intDiv(number, %[1]d) AS run, fromUnixTimestamp64Micro(toInt64(%[2]d + (run + 1) * %[3]d * %[1]d * %[4]d), 'UTC') AS t FROM numbers(%[5]d, %[6]d))`,
		queues, f.begin, filledRange, f.step, from/filledRange, n/filledRange)
	return []string{
		messages,
		fmt.Sprintf("INSERT INTO deliveries (broker, topic, queue_id, from_offset, to_offset, again_to, bucket, piece, group_name, client, requested, sent, messages, attempt) %s, t, t + toIntervalMicrosecond(800), %d, 1 %s",
			ranges, filledRange, lanes),
		fmt.Sprintf("INSERT INTO settlements (broker, topic, queue_id, from_offset, to_offset, again_to, bucket, piece, group_name, client, outcome, at) %s, 'acknowledged', t + toIntervalMillisecond(if(lane %% %d = 3, 900, 20)) %s",
			ranges, filledMembers, lanes),
	}
}

// do runs a statement with settings that leave the engine enough memory for merges.
func (f *filler) do(sql string) error {
	c := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", f.socket)
	}}}
	defer c.CloseIdleConnections()
	settings := url.Values{"database": {"contrail"}, "max_threads": {"2"}, "max_insert_threads": {"1"},
		"max_block_size": {"65536"}, "min_insert_block_size_rows": {"250000"}, "min_insert_block_size_bytes": {"0"}}
	a, err := c.Post("http://engine/?"+settings.Encode(), "text/plain", strings.NewReader(sql))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	b, _ := io.ReadAll(io.LimitReader(a.Body, 1000))
	if a.StatusCode != http.StatusOK {
		return fmt.Errorf("the engine returned %s: %s", a.Status, b)
	}
	return nil
}
