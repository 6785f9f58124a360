//go:build integration || exhaustive

package standby

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

func TestMain(m *testing.M) { testenv.Main(m) }

const (
	delay = 50 * time.Millisecond // each way
	topic = "orders"
)

type survey struct {
	Primary       string
	CompleteUntil int64
	Switching     bool
	Promotions    []struct{ CompleteUntil int64 }
	Nodes         []struct {
		Site, Error, Problem string
		Standby              bool
		Epoch, Now           int64
		BrokerGroups         []struct{ CompleteUntil int64 }
	}
}

// site runs "contrail site" against a node, and returns its JSON output.
func site(t testing.TB, n *harness.Node, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(harness.Binary(t), slices.Concat([]string{"site"}, args, []string{"--output", "json", "--broker", n.Broker()})...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &stderr)
	}
	return out, err
}

func status(t testing.TB, n *harness.Node) (s survey, err error) {
	out, err := site(t, n, "status")
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	return s, err
}

// awaitFollowing waits until every running node of the standby has everything that was acknowledged before the call.
func awaitFollowing(t testing.TB, standby *harness.Cluster) {
	t.Helper()
	now := time.Now().UnixMilli()
	testenv.Await(t, "the standby to catch up", func() error {
		s, err := status(t, standby.Nodes[0])
		for i, n := range standby.Nodes {
			if err != nil || !n.Running() {
				continue
			}
			ok := s.Nodes[i].Standby
			for _, g := range s.Nodes[i].BrokerGroups {
				ok = ok && g.CompleteUntil > now
			}
			err = harness.Unless(ok, "%+v", s)
		}
		return err
	})
}

// sendOn sends a message with a random body. props alternates names and values.
func sendOn(k *rpc.Client, topic, id string, size int, props ...string) (*wire.Frame, error) {
	run := message.AppendProperty(message.AppendProperty(nil, message.PropUniqKey, id), message.PropKeys, id)
	for i := 0; i < len(props); i += 2 {
		run = message.AppendProperty(run, props[i], props[i+1])
	}
	body := make([]byte, size)
	rand.Read(body)
	f, err := k.Do(wire.SendMessageV2, fields("a", "shop", "b", topic, "e", "0", "f", "0", "g", fmt.Sprint(time.Now().UnixMilli()),
		"h", "0", "i", string(run)), body)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("code %d: %s", f.Code, f.Remark)
	}
	return f, err
}

func fields(pairs ...string) (all []rpc.Field) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, rpc.Field{Name: pairs[i], Value: pairs[i+1]})
	}
	return all
}

func client(t testing.TB, n *harness.Node) *rpc.Client {
	k := &rpc.Client{Addr: n.Broker(), Timeout: 10 * time.Second}
	t.Cleanup(k.Close)
	return k
}

type place struct {
	group  string
	offset int64
}

type ack struct {
	place
	at int64 // Unix ms
}

// A ledger sends to every broker group at both sites, and records which sends succeeded.
type ledger struct {
	stop  func()
	mu    sync.Mutex
	acked map[string]ack
}

func startLedger(t testing.TB, clusters ...*harness.Cluster) *ledger {
	l, done := &ledger{acked: map[string]ack{}}, make(chan struct{})
	var wg sync.WaitGroup
	l.stop = sync.OnceFunc(func() { close(done); wg.Wait() })
	t.Cleanup(l.stop)
	for _, c := range clusters {
		for i, group := range harness.Groups {
			wg.Go(func() {
				k := &rpc.Client{Addr: c.Nodes[i%2].Brokers[group], Timeout: 3 * time.Second}
				defer k.Close()
				for tick := time.Tick(5 * time.Millisecond); ; {
					select {
					case <-done:
						return
					case <-tick:
					}
					id := rand.Text()
					if f, err := sendOn(k, topic, id, 200); err == nil {
						offset, _ := strconv.ParseInt(f.String("queueOffset"), 10, 64)
						l.mu.Lock()
						l.acked[id] = ack{place{group, offset}, time.Now().UnixMilli()}
						l.mu.Unlock()
					}
				}
			})
		}
	}
	return l
}

func (l *ledger) awaitProgress(t testing.TB) {
	t.Helper()
	count := func() int { l.mu.Lock(); defer l.mu.Unlock(); return len(l.acked) }
	before := count()
	testenv.Eventually(t, "more sends", func() bool { return count() > before+300 })
}

// check fails unless c has every acknowledged message at the offset that its producer was given.
func (l *ledger) check(t testing.TB, c *harness.Cluster) {
	t.Helper()
	l.stop()
	have := stored(t, c, topic)
	for id, a := range l.acked {
		if have[id] != a.place {
			t.Fatalf("message %s was acknowledged at %v, but is at %v", id, a.place, have[id])
		}
	}
	t.Logf("all %d acknowledged messages are at their offsets", len(l.acked))
}

// stored returns the messages of a topic by ID, and fails if one is stored twice.
func stored(t testing.TB, c *harness.Cluster, topic string) map[string]place {
	t.Helper()
	all := map[string]place{}
	for _, group := range harness.Groups {
		_, err := harness.Drain(c.Leader(group).Brokers[group], topic, 0, func(v message.View) error {
			id := string(message.Property(v.Properties(), message.PropUniqKey))
			_, twice := all[id]
			all[id] = place{group, v.QueueOffset()}
			return harness.Unless(!twice, "message %s is stored twice", id)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

type lostMessage struct{ ID, Kind, State string }

func lost(t testing.TB, n *harness.Node, args ...string) map[string]lostMessage {
	t.Helper()
	var out []byte
	testenv.Await(t, "the lost messages", func() (err error) {
		out, err = site(t, n, append([]string{"lost"}, args...)...)
		return err
	})
	all, listed := map[string]lostMessage{}, map[string]bool{}
	for line := range strings.Lines(string(out)) {
		var m struct {
			lostMessage
			BrokerGroup string
		}
		// A producer's retry can store a second copy in another broker group. It is listed, but must not be resent.
		if err := json.Unmarshal([]byte(line), &m); err != nil || listed[m.BrokerGroup+m.ID] || all[m.ID].ID != "" && m.State == "resent" {
			t.Fatalf("invalid or repeated line %s: %v", line, err)
		}
		all[m.ID], listed[m.BrokerGroup+m.ID] = m.lostMessage, true
	}
	return all
}

// change runs a command that must succeed. It is repeated, as by an operator, if it meets an election.
func change(t testing.TB, n *harness.Node, args ...string) (s survey) {
	t.Helper()
	began := time.Now()
	testenv.Await(t, fmt.Sprint(args), func() error {
		out, err := site(t, n, args...)
		if err != nil {
			t.Logf("%v: %v", args, err)
			return err
		}
		return json.Unmarshal(out, &s)
	})
	t.Logf("%v took %v", args, time.Since(began).Round(time.Millisecond))
	return s
}
