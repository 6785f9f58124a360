package client

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Draft holds the attributes of outgoing messages other than the body.
type Draft struct {
	Keys, Tag  string
	OrderedBy  string   // message group; messages that share one go to the same queue
	LiteTopic  string   // for topics of type LITE; its name determines the broker group
	Priority   *int32   // nil if unset
	Properties []string // name=value
	Delay      time.Duration
	At         time.Time // delivery time; if zero, Delay applies
}

// encodeProperties returns the properties in their stored form, without the message ID.
func (d *Draft) encodeProperties() (props []byte, err error) {
	add := func(name, value string) {
		if i := strings.IndexAny(name+value, "\x01\x02"); i >= 0 && err == nil {
			err = fmt.Errorf("invalid property %q: properties, keys and tags must not contain the characters \\x01 and \\x02",
				name)
		}
		if value != "" {
			props = message.AppendProperty(props, name, value)
		}
	}
	add(message.PropKeys, d.Keys)
	add(message.PropTags, d.Tag)
	add(message.PropShardingKey, d.OrderedBy)
	add(message.PropLiteTopic, d.LiteTopic)
	if d.LiteTopic != "" && d.OrderedBy != "" {
		err = errors.Join(err,
			errors.New("a message cannot have both a lite topic and a message group; lite topics are already ordered"))
	}
	if d.Priority != nil {
		add(message.PropPriority, strconv.Itoa(int(*d.Priority)))
		err = errors.Join(err, d.checkPriority())
	}
	for _, p := range d.Properties {
		name, value, ok := strings.Cut(p, "=")
		switch {
		case !ok || name == "" || value == "":
			return nil, fmt.Errorf("invalid property %q: must be name=value, and neither part may be empty", p)
		case message.Reserved[name]:
			return nil, fmt.Errorf("property %s is reserved by RocketMQ and cannot be set", name)
		}
		add(name, value)
	}
	switch {
	case !d.At.IsZero():
		add(message.PropTimerDeliverMillis, strconv.FormatInt(d.At.UnixMilli(), 10))
	case d.Delay > 0:
		add(message.PropTimerDelayMillis, strconv.FormatInt(max(d.Delay.Milliseconds(), 1), 10))
	}
	if n := len(props); err == nil && n > maxProperties {
		err = fmt.Errorf("keys, tag and properties total %d bytes, which exceeds the limit of %d", n, maxProperties)
	}
	return props, err
}

// checkPriority rejects a negative priority, and a priority combined with ordering or delayed delivery.
func (d *Draft) checkPriority() error {
	switch {
	case *d.Priority < 0:
		return fmt.Errorf("invalid priority %d: must not be negative", *d.Priority)
	case d.OrderedBy != "" || d.Delay > 0 || !d.At.IsZero():
		return errors.New("a message with a priority cannot also be delayed or ordered, because the broker would ignore the priority")
	}
	return nil
}

// maxProperties is the size limit for encoded properties, in bytes. It leaves space for the message
// ID and for properties that the broker adds.
const maxProperties = message.MaxProperties - 1024

// idGenerator generates message IDs like the Java client
// (org.apache.rocketmq.common.message.MessageClientIDSetter). An ID consists of the IP address (4 bytes),
// process ID (2), a random number (4), milliseconds since the start of the month (4) and a counter (2).
type idGenerator struct {
	fixed   [10]byte
	month   time.Time
	counter uint16
}

func newIDGenerator(now time.Time) *idGenerator {
	n := &idGenerator{month: time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, now.Location())}
	copy(n.fixed[:4], ownAddress())
	binary.BigEndian.PutUint16(n.fixed[4:], uint16(os.Getpid()))
	_, _ = rand.Read(n.fixed[6:]) // never fails
	return n
}

func (n *idGenerator) next(now time.Time) string {
	b := append(make([]byte, 0, 16), n.fixed[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(now.Sub(n.month).Milliseconds()))
	n.counter++
	return strings.ToUpper(hex.EncodeToString(binary.BigEndian.AppendUint16(b, n.counter)))
}

// ownAddress returns this machine's first non-loopback IPv4 address, or 127.0.0.1 if there is none.
func ownAddress() []byte {
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() && n.IP.To4() != nil {
			return n.IP.To4()
		}
	}
	return []byte{127, 0, 0, 1}
}
