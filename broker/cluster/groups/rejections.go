package groups

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Rejections combines rejected requests into at most one event per second for each request code, client,
// topic and group, so that a misbehaving client cannot flood the trail. The first rejection is reported immediately, and later
// ones at the end of each second.
type Rejections struct {
	emit func(*journal.Event)
	mu   sync.Mutex
	rows map[rejectionKey]*pendingRejections
}

type rejectionKey struct {
	code                 int
	client, topic, group string
}

// pendingRejections holds the rejections that have not been reported yet.
type pendingRejections struct {
	last  remoting.Rejection
	count uint32
	keys  []string // keys of the rejected messages
}

// Limits on the distinct sources tracked at once and the keys in one event, and the aggregation interval.
const (
	maxRejectionSources = 10_000
	maxRejectionKeys    = 32
	rejectionInterval   = time.Second
)

// NewRejections returns a Rejections that passes its events to emit.
func NewRejections(emit func(*journal.Event)) *Rejections {
	return &Rejections{emit: emit, rows: map[rejectionKey]*pendingRejections{}}
}

// Add counts a rejected request.
func (r *Rejections) Add(x remoting.Rejection) {
	k := rejectionKey{x.Request, x.Client, x.Topic, x.Group}
	if x.Client == "" {
		k.client = x.Addr
	}
	r.mu.Lock()
	row := r.rows[k]
	first := row == nil && len(r.rows) < maxRejectionSources
	if first {
		r.rows[k] = &pendingRejections{}
		time.AfterFunc(rejectionInterval, func() { r.endInterval(k) })
	}
	if row != nil {
		row.last = x
		row.count++
		if x.Keys != "" && len(row.keys) < maxRejectionKeys {
			row.keys = append(row.keys, x.Keys)
		}
	}
	r.mu.Unlock()
	if first {
		r.emit(rejectionEvent(&x, 1, x.Keys))
	}
}

// endInterval ends an interval. It reports the accumulated rejections, and starts another interval if
// there were any.
func (r *Rejections) endInterval(k rejectionKey) {
	r.mu.Lock()
	row := r.rows[k]
	if row.count == 0 {
		delete(r.rows, k)
	} else {
		r.rows[k] = &pendingRejections{}
		time.AfterFunc(rejectionInterval, func() { r.endInterval(k) })
	}
	r.mu.Unlock()
	if row.count > 0 {
		r.emit(rejectionEvent(&row.last, row.count, strings.Join(row.keys, " ")))
	}
}

func rejectionEvent(x *remoting.Rejection, count uint32, keys string) *journal.Event {
	detail := map[string]string{journal.DetailCode: journal.RequestRejected, "requestCode": strconv.Itoa(x.Request)}
	if keys != "" {
		detail["keys"] = keys
	}
	if x.Stops == remoting.StopsSending {
		detail[journal.DetailOfSend] = "true"
	}
	return &journal.Event{
		AtMicros: time.Now().UnixMicro(), Kind: "refusal", Topic: x.Topic, Group: x.Group, Client: x.Client,
		Addr: x.Addr, Text: x.Text, Count: count, Detail: detail,
	}
}
