package migrate

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
)

const (
	codeAllDelayOffsets = 45
	codeTimerCheckpoint = 60
	// maxTimers limits the pending timers of one broker, each of which takes about 100 bytes during a scan.
	maxTimers = 2_000_000
)

// held is a scheduled message or a dead letter on an Apache broker.
type held struct {
	message.View
	due int64 // Unix ms; 0 for a dead letter
	// uncopied is set for a timer. It counts the messages that one cancellation would remove and that have no copy yet. An
	// application that reuses a message object sends several under one ID.
	uncopied *atomic.Int32
}

func (h *held) property(name string) string { return string(message.Property(h.Properties(), name)) }

type digest [16]byte

func digestOf(parts ...any) digest {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return digest(sum[:16])
}

// identity distinguishes a message from all others on its broker. Apache stores a distant timer again every few days, and
// those records have the same identity.
func (h *held) identity() digest {
	if string(h.Topic()) == timer.WheelTopic {
		return digestOf(h.cancellation(), h.BornTime(), h.BodyCRC(), h.property(message.PropKeys), h.property(message.PropTags))
	}
	return digestOf(string(h.Topic()), h.QueueID(), h.QueueOffset(), h.StoreTime())
}

// cancellation is the same for a timer and the record that cancels it.
func (h *held) cancellation() digest {
	topic, key := string(h.Destination()), h.property(message.PropUniqKey)
	if target := h.property(message.PropTimerDelUniqKey); target != "" {
		key = strings.TrimPrefix(target, topic+"+")
	}
	return digestOf(topic, key, h.due)
}

// wheel is the progress of a broker's timers. It has delivered those that are before both positions.
type wheel struct{ millis, offset int64 }

func (s *server) wheel() (wheel, error) {
	if _, end, err := s.span(timer.WheelTopic, 0); end == 0 || err != nil {
		return wheel{}, err
	}
	b, err := s.request(codeTimerCheckpoint) // the time, a position in a file, the offset, and more
	if err != nil || len(b) < 24 {
		return wheel{}, cmp.Or(err, fmt.Errorf("the timer checkpoint of %s has only %d bytes", s.name, len(b)))
	}
	return wheel{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[16:]))}, nil
}

// eachTimer calls f once for each timer that has been neither delivered nor canceled. It calls scan twice.
func eachTimer(scan func(func(message.View) error) error, at wheel, f func(*held) error) error {
	pending := func(f func(*held) error) error {
		return scan(func(v message.View) (err error) {
			h := &held{View: v}
			if h.due, err = strconv.ParseInt(h.property(message.PropTimerOutMillis), 10, 64); err != nil || h.due < at.millis && v.QueueOffset() < at.offset {
				return err
			}
			return f(h)
		})
	}
	canceled, found, counts := map[digest]bool{}, map[digest]bool{}, map[digest]*atomic.Int32{}
	err := pending(func(h *held) error {
		if key, id := h.cancellation(), h.identity(); h.property(message.PropTimerDelUniqKey) != "" {
			canceled[key] = true
		} else if !found[id] {
			if found[id] = true; counts[key] == nil {
				counts[key] = new(atomic.Int32)
			}
			counts[key].Add(1)
		}
		if max(len(found), len(canceled)) > maxTimers {
			return blocker("too-many-timers", "limit", maxTimers)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		return err
	}
	return pending(func(h *held) error {
		key, id := h.cancellation(), h.identity()
		if canceled[key] || !found[id] {
			return nil
		}
		delete(found, id)
		h.uncopied = counts[key]
		return f(h)
	})
}

// eachScheduled calls f for each message that waits for its timer or its delay level.
func (s *server) eachScheduled(f func(*held) error) error {
	at, err := s.wheel()
	if err == nil {
		err = eachTimer(func(f func(message.View) error) error { return s.scan(timer.WheelTopic, 0, 0, f) }, at, f)
	}
	if err != nil {
		return err
	}
	config, err := s.config()
	if err != nil {
		return err
	}
	delays, err := parseLevels(config["messageDelayLevel"])
	if err != nil {
		return err
	}
	var delivered struct{ OffsetTable map[int]int64 } // by level
	err = s.get(&delivered, codeAllDelayOffsets)
	for i, delay := range delays {
		if err == nil {
			err = s.scan(timer.ScheduleTopic, int32(i), delivered.OffsetTable[i+1], func(v message.View) error {
				return f(&held{View: v, due: v.StoreTime() + delay.Milliseconds()})
			})
		}
	}
	return err
}

func parseLevels(text string) (delays []time.Duration, err error) {
	units := map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	for level := range strings.SplitSeq(text, " ") {
		digits := strings.TrimRight(level, "smhd")
		n, err := strconv.Atoi(digits)
		if err != nil || units[level[len(digits):]] == 0 {
			return nil, fmt.Errorf("cannot parse messageDelayLevel %q", text)
		}
		delays = append(delays, time.Duration(n)*units[level[len(digits):]])
	}
	return delays, nil
}

// eachDeadLetter calls f for each message of a dead-letter topic.
func (s *server) eachDeadLetter(topic string, f func(*held) error) (err error) {
	for q := int32(0); q < s.topics[topic].WriteQueues && err == nil; q++ {
		err = s.scan(topic, q, 0, func(v message.View) error { return f(&held{View: v}) })
	}
	return err
}

// deadLetterTopics returns the dead-letter topics of the groups that still exist.
func (s *server) deadLetterTopics() (topics []string, err error) {
	all, err := settings(s)
	for _, group := range names(all.Groups) {
		if _, ok := s.topics[message.DeadPrefix+group]; ok {
			topics = append(topics, message.DeadPrefix+group)
		}
	}
	return topics, err
}
