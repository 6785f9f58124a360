//go:build integration && exhaustive

package incidents

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A sender makes the remoting requests that the stager programs have no settings for. It ignores failures, because some
// scenes cause them.
type sender struct {
	rpc.Client
	topic string // also the name of its producer group
}

func (s *set) newSender() *sender {
	return &sender{rpc.Client{Addr: s.Broker, Timeout: 10 * time.Second}, s.name}
}

// every calls f at an interval until the test ends.
func (s *set) every(interval time.Duration, f func(*sender)) {
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	running.Go(func() {
		p, ticks := s.newSender(), time.Tick(interval)
		defer p.Close()
		for {
			select {
			case <-s.t.Context().Done():
				return
			case <-ticks:
				f(p)
			}
		}
	})
}

func fields(pairs ...string) (all []rpc.Field) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, rpc.Field{Name: pairs[i], Value: pairs[i+1]})
	}
	return all
}

// A stored message is identified by its queue offset and its position in the log.
type stored struct{ offset, position string }

// send stores a message in queue 0, with the body that the program keyed expects. properties holds pairs of a name and a value.
func (p *sender) send(key string, properties ...string) stored {
	return p.sendFlagged(0, key, properties)
}

func (p *sender) sendFlagged(sysFlag int, key string, properties []string) stored {
	run := fmt.Sprintf("UNIQ_KEY\x01%032X\x02KEYS\x01%s\x02", rand.Uint64(), key)
	for _, f := range fields(properties...) {
		run += f.Name + "\x01" + f.Value + "\x02"
	}
	f, err := p.Do(wire.SendMessageV2, fields("a", p.topic, "b", p.topic, "c", "TBW102", "d", "4", "e", "0", "f", strconv.Itoa(sysFlag),
		"g", strconv.FormatInt(time.Now().UnixMilli(), 10), "h", "0", "i", run), []byte(strings.Repeat(key, 20)))
	if err != nil {
		return stored{}
	}
	_, position, _ := message.ParseOffsetID(f.String("msgId"))
	return stored{strings.Clone(f.String("queueOffset")), fmt.Sprint(position)}
}

// The states of a transaction on the wire.
const prepared, commit, rollback = 4, 8, 12

// begin sends a half message.
func (p *sender) begin(properties ...string) stored {
	return p.sendFlagged(prepared, "k", append(properties, "TRAN_MSG", "true", "PGROUP", p.topic))
}

func (p *sender) decide(half stored, decision int) {
	_, _ = p.Do(wire.EndTransaction, fields("producerGroup", p.topic, "tranStateTableOffset", half.offset,
		"commitLogOffset", half.position, "commitOrRollback", strconv.Itoa(decision)), nil)
}

// disableConsuming makes the request of `mqadmin updateSubGroup -s false`.
func (s *set) disableConsuming() {
	p := s.newSender()
	defer p.Close()
	body := fmt.Sprintf(`{"groupName":%q,"consumeEnable":false,"retryQueueNums":1,"retryMaxTimes":16}`, s.name)
	if f, err := p.Do(wire.UpdateGroup, nil, []byte(body)); err != nil || f.Code != 0 {
		s.t.Fatalf("cannot disable consuming: %v, %v", f, err)
	}
}

// fillLookAhead stores more messages behind a failing one of the same message group than order by key looks past.
func (s *set) fillLookAhead() {
	const senders = 64
	s.contrail("group", "create", s.name, "--order-by-key", "--max-retries", "1000")
	s.receiveSimply()
	var running sync.WaitGroup
	for range senders {
		running.Go(func() {
			p := s.newSender()
			defer p.Close()
			for range delivery.MaxLookAhead/senders + 100 {
				p.send("blocked.0", message.PropShardingKey, "blocked")
			}
		})
	}
	running.Wait()
}
