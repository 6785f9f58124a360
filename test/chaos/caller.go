package chaos

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// A Caller sends requests to the replicas of one broker group in turn. It is not safe for concurrent use.
type Caller struct {
	C       *harness.Cluster
	Group   string
	Timeout time.Duration // per attempt; 0 means 3 s

	turn    int
	clients map[string]*rpc.Client
}

// Caller returns a Caller that starts with the node at index begin.
func (r *Round) Caller(group string, begin int) *Caller {
	return &Caller{C: r.Cluster, Group: group, turn: begin, clients: map[string]*rpc.Client{}}
}

// Close closes the connections.
func (c *Caller) Close() {
	for _, k := range c.clients {
		k.Close()
	}
}

// errUnknown marks a response that leaves the outcome unknown.
var errUnknown = errors.New("the outcome is not known")

// Once sends a request to one replica. The response is valid until the next request. After an error the next replica
// is used, and isDefinite reports whether the request certainly had no effect.
func (c *Caller) Once(code int32, fields []rpc.Field, body []byte) (*wire.Frame, error) {
	addr := c.C.Nodes[c.turn%len(c.C.Nodes)].Brokers[c.Group]
	k := c.clients[addr]
	if k == nil {
		k = &rpc.Client{Addr: addr, Timeout: 3 * time.Second}
		if c.Timeout > 0 {
			k.Timeout = c.Timeout
		}
		c.clients[addr] = k
	}
	f, err := k.Do(code, fields, body)
	switch {
	case err != nil:
	case f.Code == 1 && strings.Contains(string(f.Remark), "NOT KNOWN"):
		err = fmt.Errorf("%w: %s", errUnknown, f.Remark)
	case f.Code == 2 || f.Code == 14:
		err = definiteError{fmt.Errorf("code %d %s", f.Code, f.Remark)}
	default:
		return f, nil
	}
	c.turn++
	return nil, err
}

// Do retries the request until it gets a response that Once does not treat as an error, or end has passed. unknown
// counts the failed attempts that may have taken effect.
func (c *Caller) Do(end time.Time, code int32, fields []rpc.Field, body []byte) (f *wire.Frame, unknown int,
	err error) {
	for {
		f, err = c.Once(code, fields, body)
		if err == nil {
			return f, unknown, nil
		}
		if !isDefinite(err) {
			unknown++
		}
		if time.Now().After(end) {
			return nil, unknown, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Pipeline sends n requests over one connection, width at a time, and passes each response to answered. A response is
// valid only during that call.
func Pipeline(addr string, n, width int, request func(i int) (code int32, fields []rpc.Field, body []byte),
	answered func(i int, f *wire.Frame)) error {
	c, err := net.DialTimeout("tcp", addr, 3*time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	var in, out []byte
	for from := 0; from < n; from += width {
		to := min(from+width, n)
		out = out[:0]
		for i := from; i < to; i++ {
			code, fields, body := request(i)
			out = append(requestFrame(out, int32(i), code, fields, len(body)), body...)
		}
		_ = c.SetDeadline(time.Now().Add(20 * time.Second))
		if _, err := c.Write(out); err != nil {
			return err
		}
		for range to - from {
			var f wire.Frame
			in, err = readFrame(c, &f, in)
			if err != nil {
				return err
			}
			answered(int(f.Opaque), &f)
		}
	}
	return nil
}

func requestFrame(dst []byte, opaque, code int32, fields []rpc.Field, body int) []byte {
	w := wire.Request(dst, wire.JSON, opaque, code)
	for _, f := range fields {
		w.String(f.Name, f.Value)
	}
	return w.End(body)
}

// readFrame reads one frame into buf and returns the buffer, which may have grown. The frame refers to it.
func readFrame(c io.Reader, f *wire.Frame, buf []byte) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return buf, err
	}
	_, _, need, err := wire.Split(head[:])
	if err != nil {
		return buf, err
	}
	buf = append(buf[:0], make([]byte, max(need-4, 0))...)
	if _, err := io.ReadFull(c, buf); err != nil {
		return buf, err
	}
	return buf, f.Decode(buf)
}

// uniqID returns the ID of message n of a row. It cannot collide with the IDs of the background load.
func uniqID(row int, n int64) string { return fmt.Sprintf("%s%016X", idPrefix, int64(row)<<48|n) }

// sendFields returns the header fields of a send request. props are pairs of a name and a value.
func sendFields(topic, id string, queue, queues int64, props ...string) []rpc.Field {
	run := "UNIQ_KEY\x01" + id + "\x02KEYS\x01key-" + id + "\x02"
	for i := 0; i < len(props); i += 2 {
		run += props[i] + "\x01" + props[i+1] + "\x02"
	}
	return []rpc.Field{
		{Name: "a", Value: "by-hand"}, {Name: "b", Value: topic}, {Name: "c", Value: "TBW102"},
		{Name: "d", Value: strconv.FormatInt(queues, 10)},
		{Name: "e", Value: strconv.FormatInt(queue, 10)}, {Name: "f", Value: "0"},
		{Name: "g", Value: strconv.FormatInt(time.Now().UnixMilli(), 10)},
		{Name: "h", Value: "0"}, {Name: "i", Value: run},
	}
}

// MakeTopic creates a topic in a broker group.
func (r *Round) MakeTopic(group, topic string, queues int) {
	n := strconv.Itoa(queues)
	r.admin(group, wire.UpdateTopic, rpc.Field{Name: "topic", Value: topic},
		rpc.Field{Name: "defaultTopic", Value: "TBW102"}, rpc.Field{Name: "readQueueNums", Value: n},
		rpc.Field{Name: "writeQueueNums", Value: n}, rpc.Field{Name: "perm", Value: "6"},
		rpc.Field{Name: "topicFilterType", Value: "SINGLE_TAG"}, rpc.Field{Name: "order", Value: "false"})
}

// Stored describes a stored message.
type Stored struct {
	ID        string
	StoreTime int64
	Times     int32 // reconsume count
	Bytes     int
}

// readAllReplicas reads a topic through each replica of a broker group, retrying while a node recovers. It fails the
// row if the replicas differ or a body is corrupt. A topic that does not exist is empty.
func (r *Round) readAllReplicas(group, topic string, queues int64) (first map[Place]Stored) {
	for _, n := range r.Nodes {
		if r.Away[n.ID] != "" {
			continue
		}
		var got map[Place]Stored
		var err error
		for range 10 {
			got, err = storedOn(n, group, topic, queues)
			if err == nil && (first == nil || diffStored(first, got) == "") {
				break
			}
			time.Sleep(time.Second)
		}
		switch {
		case err != nil:
			r.Fail("%s of %s through node %d: %v", topic, group, n.ID, err)
		case first == nil:
			first = got
		default:
			if why := diffStored(first, got); why != "" {
				r.Fail("%s of %s: node %d differs from another replica at %s", topic, group, n.ID, why)
			}
		}
	}
	return first
}

func diffStored(a, b map[Place]Stored) string {
	for _, pair := range [][2]map[Place]Stored{{a, b}, {b, a}} {
		for place, k := range pair[0] {
			if pair[1][place] != k {
				return fmt.Sprintf("%v: %+v and %+v", place, k, pair[1][place])
			}
		}
	}
	return ""
}

func storedOn(n *harness.Node, group, topic string, queues int64) (map[Place]Stored, error) {
	out := map[Place]Stored{}
	for q := range queues {
		_, err := harness.Drain(n.Brokers[group], topic, q, func(v message.View) error {
			id, body := string(message.Property(v.Properties(), message.PropUniqKey)), v.Body()
			if string(body) != string(bodyOf(id, len(body))) {
				return fmt.Errorf("queue %d offset %d: message %s has the wrong body", q, v.QueueOffset(), id)
			}
			at := Place{Group: group, Queue: q, Offset: v.QueueOffset()}
			out[at] = Stored{id, v.StoreTime(), v.ReconsumeTimes(), len(body)}
			return nil
		})
		if err != nil && !strings.Contains(err.Error(), "code 17") {
			return out, err
		}
	}
	return out, nil
}

// copies counts the stored copies of each message ID.
func copies(stored map[Place]Stored) map[string]int {
	n := map[string]int{}
	for _, k := range stored {
		n[k.ID]++
	}
	return n
}
