package messages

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

// Draft is what messages have beside their bodies.
type Draft struct {
	Keys, Tag  string
	OrderedBy  string   // messages with the same go to the same queue; "": any queue
	LiteTopic  string   // of a topic of type LITE; which broker group has it follows from its name
	Priority   *int32   // nil: none
	Properties []string // name=value
	Delay      time.Duration
	At         time.Time // when it is to be delivered; zero: after Delay
}

// run is the properties as they are stored, all but the message's ID.
func (d *Draft) run() (run []byte, err error) {
	add := func(name, value string) {
		if i := strings.IndexAny(name+value, "\x01\x02"); i >= 0 && err == nil {
			err = fmt.Errorf("property %q: the characters \\x01 and \\x02 are not possible in properties, keys and tags",
				name)
		}
		if value != "" {
			run = message.AppendProperty(run, name, value)
		}
	}
	add(message.PropKeys, d.Keys)
	add(message.PropTags, d.Tag)
	add(message.PropShardingKey, d.OrderedBy)
	add(message.PropLiteTopic, d.LiteTopic)
	if d.LiteTopic != "" && d.OrderedBy != "" {
		err = errors.Join(err,
			errors.New("the messages of a lite topic are in order already: no message group is possible"))
	}
	if d.Priority != nil {
		add(message.PropPriority, strconv.Itoa(int(*d.Priority)))
		err = errors.Join(err, d.checkPriority())
	}
	for _, p := range d.Properties {
		name, value, ok := strings.Cut(p, "=")
		switch {
		case !ok || name == "" || value == "":
			return nil, fmt.Errorf("property %q: name=value is possible, and neither may be empty", p)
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
	if n := len(run); err == nil && n > propertiesMax {
		err = fmt.Errorf("keys, tag and properties have %d bytes; up to %d are possible", n, propertiesMax)
	}
	return run, err
}

// checkPriority refuses with what a priority has no meaning, and what is none.
func (d *Draft) checkPriority() error {
	switch {
	case *d.Priority < 0:
		return fmt.Errorf("invalid priority %d: must not be negative", *d.Priority)
	case d.OrderedBy != "" || d.Delay > 0 || !d.At.IsZero():
		return errors.New("a message with a priority cannot be delayed or ordered, too: brokers would forget the priority")
	}
	return nil
}

// propertiesMax leaves room for the message's ID and for what the broker adds.
const propertiesMax = message.MaxProperties - 1024

// names makes the IDs of messages as Java's clients do (org.apache.rocketmq.common.message.MessageClientIDSetter): the
// address 4, the process 2, a number of its own 4, ms since the month began 4, a counter 2.
type names struct {
	fixed   [10]byte
	month   time.Time
	counter uint16
}

func newNames(now time.Time) *names {
	n := &names{month: time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, now.Location())}
	copy(n.fixed[:4], ownAddress())
	binary.BigEndian.PutUint16(n.fixed[4:], uint16(os.Getpid()))
	_, _ = rand.Read(n.fixed[6:]) // never fails
	return n
}

func (n *names) next(now time.Time) string {
	b := append(make([]byte, 0, 16), n.fixed[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(now.Sub(n.month).Milliseconds()))
	n.counter++
	return strings.ToUpper(hex.EncodeToString(binary.BigEndian.AppendUint16(b, n.counter)))
}

// ownAddress is the first address of this machine that others may see.
func ownAddress() []byte {
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() && n.IP.To4() != nil {
			return n.IP.To4()
		}
	}
	return []byte{127, 0, 0, 1}
}
