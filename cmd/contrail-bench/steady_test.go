package main

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

func TestSchedulesAddUpToTheRate(t *testing.T) {
	start := time.Unix(1000, 0)
	for _, rate := range []int{1, 7, 25_000, steadyMaxRate} {
		var all uint64
		for i := range steadyProducers {
			s := newSendSchedule(start, time.Hour, rate, i)
			all += s.messages
			if left := time.Hour - s.at(s.messages-1).Sub(start); left <= 0 || left > steadyProducers*time.Second/time.Duration(rate)+sendTick {
				t.Errorf("rate %d: producer %d sends its last message %s before the end", rate, i, left)
			}
		}
		if all != uint64(rate)*3600 {
			t.Errorf("rate %d: %d messages in an hour", rate, all)
		}
	}
}

// serveSends acts as a broker that reads nothing during stall, then rejects request 3 and never responds to the request
// numbered ignore. It returns the properties of the last message.
func serveSends(conn net.Conn, stall time.Duration, ignore int32) (properties []byte) {
	time.Sleep(stall)
	for in := (frameReader{conn: conn}); in.next(func(f *wire.Frame) error {
		if f.Code != wire.SendMessageV2 || f.Opaque == ignore {
			return nil
		}
		properties = append(properties[:0], f.Get("i")...)
		var code int32
		if f.Opaque == 3 {
			code = 2
		}
		w := wire.Response(nil, wire.JSON, f.Opaque, code, "")
		_, err := conn.Write(w.End(0))
		return err
	}) == nil; {
	}
	return properties
}

// A server that stops reading must not improve its latency, and every send must be accounted for.
func TestProducerCountsStallsRejectionsAndLosses(t *testing.T) {
	for _, ignore := range []int32{-2, 5} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			last := make(chan []byte)
			go func() { last <- serveSends(server, 5*time.Second, ignore) }()
			var recorder intervalRecorder
			p := newPacedProducer(&javaClient{conn: client, in: frameReader{conn: client}}, "0A00000A03E812345678", &recorder)
			err := p.run(t.Context(), newSendSchedule(time.Now(), time.Second, 100*steadyProducers, 0))
			client.Close()
			properties, events, stored := <-last, recorder.take(), uint64(99)
			if ignore >= 0 {
				stored--
			}
			if errors.Is(err, os.ErrDeadlineExceeded) != (ignore >= 0) || p.sent.Load() != 100 || p.stored.Load() != stored ||
				events.problems["Rejected sends"].count != 1 {
				t.Errorf("%d sent, %d stored, %v: %v", p.sent.Load(), p.stored.Load(), events.problems, err)
			}
			if median := events.latencies.quantile(0.5); median < 4*time.Second {
				t.Errorf("the median latency is %s, although all messages were due 4 s before the server read any", median)
			}
			for name, pattern := range map[string]string{"KEYS": string(p.appendKey(nil, 99)), "UNIQ_KEY": "0A00000A03E812345678[0-9A-F]{8}0063",
				"traceparent": "00-[0-9a-f]{32}-[0-9a-f]{16}-01"} {
				if value := message.Property(properties, name); !regexp.MustCompile("^" + pattern + "$").Match(value) {
					t.Errorf("%s is %q", name, value)
				}
			}
		})
	}
}

func TestCommitWaitsForSendBacks(t *testing.T) {
	c := &pushConsumer{javaClient: &javaClient{}, group: &consumerGroup{}, recorder: &intervalRecorder{},
		pending: map[int32]func(*wire.Frame) error{}}
	q := &pulledQueue{next: 32, sendingBack: []int64{7}}
	c.sendBack(q, 7, 700, "ID")
	for _, step := range []struct {
		code   int32
		commit int64
	}{{2, 7}, {0, 32}} { // busy, then successful
		if err := c.handle(&wire.Frame{Flag: wire.FlagResponse, Opaque: c.opaque, Code: step.code}); err != nil {
			t.Fatal(err)
		}
		if got := c.commit(q); got != step.commit || c.group.committed.Load() != uint64(got) {
			t.Errorf("after code %d: commits %d and counts %d, want %d", step.code, got, c.group.committed.Load(), step.commit)
		}
	}
}

func TestReconciliationMustEqualTheCounts(t *testing.T) {
	var r reconciled
	if err := json.Unmarshal([]byte(`{"stored":100,"rows":[{"reasons":[{"row":"once","reason":"first-attempt","messages":98},
		{"row":"once","reason":"retried","messages":2}]},{"reasons":[]}]}`), &r); err != nil {
		t.Fatal(err)
	}
	if err := r.differs(100, 2); err != nil {
		t.Error(err)
	}
	if r.differs(100, 1) == nil || r.differs(101, 2) == nil {
		t.Error("different counts were accepted")
	}
}

// The run deletes its directory, so it must not adopt one.
func TestSteadyRejectsAnExistingDirectory(t *testing.T) {
	s := steadyRun{dir: t.TempDir(), rate: 1, logGiB: 1, duration: time.Second, every: time.Second}
	if err := s.run(t.Context(), io.Discard); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(s.dir); err != nil {
		t.Error(err)
	}
}
