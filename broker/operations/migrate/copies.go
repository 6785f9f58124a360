package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// propCarried names the broker and the identity of the message that a copy was made from. A carry keeps no position: it
// looks for each message's copy, so it can be interrupted and repeated at any point.
const propCarried = message.PropCarriedFrom

// marks returns the ID of a message's copy and the value of its propCarried.
func (h *held) marks(broker string) (id, origin string) {
	identity := fmt.Sprintf("%X", h.identity())
	return cmp.Or(h.property(message.PropUniqKey), identity), broker + "/" + identity
}

// copyFrom returns the copy of a message and the retry limit to send it with. A dead letter is sent as a retry that has
// exceeded its limit.
func (h *held) copyFrom(broker string) (d *message.Draft, maxRetries int32) {
	d = new(message.DraftOf(h.View))
	d.Topic, d.QueueID = h.Destination(), -1
	d.SysFlag &= message.FlagCompressed | message.FlagCompressionMask | message.FlagMultiTags
	props := message.Without(d.Properties, propCarried, message.PropUniqKey, message.PropDelay, message.PropTranMsg,
		message.PropRealTopic, message.PropRealQueueID, message.PropCluster, message.PropTimerDelaySec,
		message.PropTimerDelayMillis, message.PropTimerDeliverMillis, message.PropTimerOutMillis, "TIMER_ENQUEUE_MS",
		"TIMER_DEQUEUE_MS", message.PropTimerRolls, "__CRC32#")
	id, origin := h.marks(broker)
	d.Properties = message.AppendProperty(message.AppendProperty(props, message.PropUniqKey, id), propCarried, origin)
	if h.due == 0 {
		group, _ := message.OwnerOf(string(h.Topic()))
		d.Topic, d.ReconsumeTimes = []byte(message.RetryPrefix+group), max(1, d.ReconsumeTimes)
		return d, 0
	}
	at := h.requestedTime()
	if h.stuck { // it may be overdue, and only a copy that is scheduled can be found again
		at = max(at, time.Now().Add(2*requestTimeout).UnixMilli())
	}
	d.Properties = message.AppendProperty(d.Properties, message.PropTimerDeliverMillis, strconv.FormatInt(at, 10))
	return d, math.MaxInt32
}

// requestedTime returns the due time that the producer asked for, or else the latest that it can have been. A broker
// stores the start of a timer's slot, which is up to a second earlier.
func (h *held) requestedTime() int64 {
	if h.property(message.PropTimerOutMillis) == "" {
		return h.due
	}
	latest := h.due + time.Second.Milliseconds()
	if at, _ := strconv.ParseInt(h.property(message.PropTimerDeliverMillis), 10, 64); at > h.due {
		return min(at, latest)
	}
	return latest
}

// cancelRequest returns the message that cancels a timer on its broker.
func (h *held) cancelRequest(withTopic bool) *message.Draft {
	key := h.property(message.PropUniqKey)
	props := message.AppendProperty(nil, message.PropUniqKey, key)
	if withTopic {
		key = string(h.Destination()) + "+" + key
	}
	props = message.AppendProperty(props, message.PropTimerDelUniqKey, key)
	// The broker rounds a time down to the slot that starts before it.
	props = message.AppendProperty(props, message.PropTimerDeliverMillis, strconv.FormatInt(h.due+1, 10))
	return &message.Draft{Topic: h.Destination(), Body: []byte("0"), Properties: props, BornTime: time.Now().UnixMilli()}
}

var errSharedID = errors.New("too many messages have the same ID to tell which of them were copied")

// hasCopy reports whether a broker group of this cluster has the copy of a message.
func (s *session) hasCopy(from *server, h *held) (bool, error) {
	topic := timer.WheelTopic
	if h.due == 0 {
		topic = string(h.Topic())
	}
	id, origin := h.marks(from.name)
	var unknown error
	for _, b := range s.own {
		r, err := b.do(wire.QueryMessage, nil, "topic", topic, "key", id, "maxNum", math.MaxInt32)
		if err != nil && !rejected(err, service.CodeQueryNotFound) {
			return false, err
		}
		for n, size := 1, len(r.body); len(r.body) > 0; n++ {
			if n == service.MaxQueryMessages || size >= service.QueryBytes {
				unknown = fmt.Errorf("%s: %w", id, errSharedID)
			}
			v, err := message.Parse(r.body)
			if err != nil {
				return false, errors.Join(fmt.Errorf("%s returned an invalid message", b.name), err)
			}
			if string(message.Property(v.Properties(), propCarried)) == origin {
				return true, nil
			}
			r.body = r.body[len(v):]
		}
	}
	return false, unknown
}

// surelyCopied is like hasCopy, but a message counts as not copied if that cannot be known.
func (s *session) surelyCopied(from *server, h *held) (bool, error) {
	copied, err := s.hasCopy(from, h)
	if errors.Is(err, errSharedID) {
		err = nil
	}
	return copied, err
}
