package main

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// sendTick is the time between two writes of a producer. Waking up for each message would cost too much CPU time.
const sendTick = 4 * time.Millisecond

// A sendSchedule determines when a producer sends each message, regardless of responses.
type sendSchedule struct {
	start    time.Time
	rate     uint64 // messages per second, of all producers together
	producer uint64
	messages uint64 // number of messages that this producer sends
}

// newSendSchedule returns the schedule of one producer. The producers take turns, so their ticks do not coincide.
func newSendSchedule(start time.Time, duration time.Duration, rate, producer int) sendSchedule {
	all := uint64(duration.Milliseconds()) * uint64(rate) / 1000
	return sendSchedule{start: start.Add(sendTick * time.Duration(producer) / steadyProducers), rate: uint64(rate),
		producer: uint64(producer), messages: (all + steadyProducers - 1 - uint64(producer)) / steadyProducers}
}

// at returns the intended send time of message n.
func (s sendSchedule) at(n uint64) time.Time {
	ticks := (n*steadyProducers + s.producer) * uint64(time.Second/sendTick) / s.rate
	return s.start.Add(time.Duration(ticks) * sendTick)
}

// A pacedProducer sends single messages on a schedule. It measures latency from the intended send time, so that a
// server cannot hide a stall.
type pacedProducer struct {
	*javaClient
	recorder               *intervalRecorder
	idPrefix               string
	keySeed                maphash.Seed
	random                 *rand.ChaCha8
	sent, stored, rejected atomic.Uint64
}

func dialPacedProducer(addr string, i int, recorder *intervalRecorder) (*pacedProducer, error) {
	host, pid := 10+i, 1000+rand.IntN(30_000)
	c, err := dialJavaClient(addr, fmt.Sprintf(
		`{"clientID":"10.0.0.%d@%d","producerDataSet":[{"groupName":"shop"}],"consumerDataSet":[]}`, host, pid))
	if err != nil {
		return nil, err
	}
	// A Java client's IDs start with its address, its process ID and the hash of its class loader.
	return newPacedProducer(c, fmt.Sprintf("0A0000%02X%04X%08X", host, pid, rand.Uint32()), recorder), nil
}

func newPacedProducer(c *javaClient, idPrefix string, recorder *intervalRecorder) *pacedProducer {
	var seed [32]byte
	_, _ = cryptorand.Read(seed[:])
	return &pacedProducer{javaClient: c, recorder: recorder, idPrefix: idPrefix, keySeed: maphash.MakeSeed(),
		random: rand.NewChaCha8(seed)}
}

// appendKey appends the key of message n. The key is pseudorandom, so a query can recompute it.
func (p *pacedProducer) appendKey(dst []byte, n uint64) []byte {
	return appendHex(dst, "order-", maphash.Comparable(p.keySeed, n), 16, lowerHex)
}

// run sends all scheduled messages, and returns once each has a response. It fails if no response arrives for
// stallTimeout.
func (p *pacedProducer) run(ctx context.Context, s sendSchedule) error {
	g, running := errgroup.WithContext(ctx)
	stop := context.AfterFunc(running, func() { p.conn.Close() })
	g.Go(func() error { return p.write(s) })
	g.Go(func() error {
		err := p.read(s)
		if err == nil {
			stop() // the producer stays connected, like a real one
		}
		return err
	})
	if err := g.Wait(); err != nil {
		sent := p.sent.Load()
		return fmt.Errorf("producer %d: %d of its %d sends got no response: %w", s.producer,
			sent-p.stored.Load()-p.rejected.Load(), sent, err)
	}
	return nil
}

// maxWriteBytes limits one write of a producer that has fallen behind its schedule.
const maxWriteBytes = 256 << 10

func (p *pacedProducer) write(s sendSchedule) error {
	body := make([]byte, steadyBodyBytes)
	for n := uint64(0); n < s.messages; {
		time.Sleep(time.Until(s.at(n)))
		now := time.Now()
		p.beat(now)
		for ; n < s.messages && !s.at(n).After(now) && len(p.out) < maxWriteBytes; n++ {
			_, _ = p.random.Read(body)
			p.addMessage(n, now.UTC(), body)
		}
		p.sent.Store(n)
		if err := p.flush(); err != nil {
			return err
		}
	}
	return nil
}

var steadyTags = []string{"created", "paid", "shipped", "canceled"}

// opaqueMask selects the bits of a message's number that form its opaque.
const opaqueMask = 1<<31 - 1

// addMessage adds message n. Its ID ends with the milliseconds since the start of the month and a counter, and it goes
// to the next queue in turn.
func (p *pacedProducer) addMessage(n uint64, now time.Time, body []byte) {
	month := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
	b := appendNumber(p.fields[:0], `"a":"shop","b":"`+steadyTopic+`","c":"TBW102","d":"4","e":"`, int64(n%steadyQueues))
	b = appendNumber(b, `","f":"0","g":"`, now.UnixMilli())
	b = p.appendKey(append(b, `","h":"0","i":"KEYS\u0001`...), n)
	b = append(b, `\u0002UNIQ_KEY\u0001`...)
	b = appendHex(b, p.idPrefix, uint64(now.Sub(month).Milliseconds())<<16|n&0xffff, 12, upperHex)
	b = append(append(b, `\u0002WAIT\u0001true\u0002TAGS\u0001`...), steadyTags[rand.IntN(len(steadyTags))]...)
	b = appendHex(b, `\u0002traceparent\u000100-`, p.random.Uint64(), 16, lowerHex)
	b = appendHex(b, "", p.random.Uint64(), 16, lowerHex)
	b = appendHex(b, "-", p.random.Uint64(), 16, lowerHex)
	p.fields = append(b, `-01\u0002","j":"0","k":"false","m":"false","n":"broker-a"`...)
	p.add(wire.SendMessageV2, int32(n&opaqueMask), 0, p.fields, body)
}

func (p *pacedProducer) read(s sendSchedule) error {
	var latencies []time.Duration
	for p.stored.Load()+p.rejected.Load() < s.messages {
		latencies = latencies[:0]
		_ = p.conn.SetReadDeadline(time.Now().Add(stallTimeout))
		err := p.in.next(func(f *wire.Frame) error {
			switch {
			case !f.Response() || f.Opaque == heartbeatOpaque:
			case f.Code != 0:
				p.rejected.Add(1)
				p.recorder.rejected("sends", f)
			default:
				sent := p.sent.Load()
				n := sent - (sent-uint64(f.Opaque))&opaqueMask
				latencies = append(latencies, time.Since(s.at(n)))
			}
			return nil
		})
		p.stored.Add(uint64(len(latencies)))
		p.recorder.stored(latencies)
		if err != nil {
			return err
		}
	}
	return nil
}
