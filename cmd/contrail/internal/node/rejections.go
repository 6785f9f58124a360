package node

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// refusals aggregates rejected requests into at most one event per second for each request code,
// client and topic, so that a misbehaving client cannot flood the trail. The first rejection is
// reported immediately, and later ones at the end of each second.
type refusals struct {
	tell func(*journal.Event)
	mu   sync.Mutex
	rows map[refusalKey]*refusal
}

type refusalKey struct {
	code          int
	client, topic string
}

// refusal holds the rejections that have not been reported yet.
type refusal struct {
	last  remoting.Rejection
	count uint32
	keys  []string // keys of the rejected messages
}

// Limits on the distinct sources tracked at once and the keys in one event, and the aggregation interval.
const (
	refusalRowsMax = 10_000
	refusalKeysMax = 32
	refusalsFold   = time.Second
)

func newRefusals(tell func(*journal.Event)) *refusals {
	return &refusals{tell: tell, rows: map[refusalKey]*refusal{}}
}

func (r *refusals) refused(x remoting.Rejection) {
	k := refusalKey{x.Request, x.Client, x.Topic}
	if x.Client == "" {
		k.client = x.Addr
	}
	r.mu.Lock()
	row := r.rows[k]
	first := row == nil && len(r.rows) < refusalRowsMax
	if first {
		r.rows[k] = &refusal{}
		time.AfterFunc(refusalsFold, func() { r.over(k) })
	}
	if row != nil {
		row.last = x
		row.count++
		if x.Keys != "" && len(row.keys) < refusalKeysMax {
			row.keys = append(row.keys, x.Keys)
		}
	}
	r.mu.Unlock()
	if first {
		r.tell(refusalEvent(&x, 1, x.Keys))
	}
}

// over ends an interval. It reports the accumulated rejections, and starts another interval if
// there were any.
func (r *refusals) over(k refusalKey) {
	r.mu.Lock()
	row := r.rows[k]
	if row.count == 0 {
		delete(r.rows, k)
	} else {
		r.rows[k] = &refusal{}
		time.AfterFunc(refusalsFold, func() { r.over(k) })
	}
	r.mu.Unlock()
	if row.count > 0 {
		r.tell(refusalEvent(&row.last, row.count, strings.Join(row.keys, " ")))
	}
}

func refusalEvent(x *remoting.Rejection, count uint32, keys string) *journal.Event {
	detail := map[string]string{journal.DetailCode: journal.RequestRejected, "requestCode": strconv.Itoa(x.Request)}
	if keys != "" {
		detail["keys"] = keys
	}
	return &journal.Event{
		AtMicros: time.Now().UnixMicro(), Kind: "refusal", Topic: x.Topic, Group: x.Group, Client: x.Client,
		Addr: x.Addr, Text: x.Text, Count: count, Detail: detail,
	}
}
