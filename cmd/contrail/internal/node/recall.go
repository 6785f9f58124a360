package node

import (
	"context"
	"encoding/json"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// A member writes down who is connected, for its own next start, and asks the others after it: clients tell again only
// every 30 s.
const (
	recallName   = "clients.json"
	recallEvery  = time.Second      // that changes are written down
	recallFresh  = 30 * time.Second // that it is written down without a change: one that is too old tells nothing
	recallAsk    = 5 * time.Second
	recallAnswer = time.Second
	recallMax    = 256 << 20 // bytes of the file: some million consumers; the other members tell of 100 000
)

// recalled reads who was connected before this start; nil: it is not known.
func (b *broker) recalled() *group.Recollection {
	text, err := vfs.ReadFile(vfs.OS{}, filepath.Join(b.dir, recallName), recallMax)
	r := &group.Recollection{}
	if err != nil || json.Unmarshal(text, r) != nil {
		return nil
	}
	return r
}

// remember lives as long as b's port.
func (n *node) remember(b *broker) {
	k := &keeper{n: n, b: b, began: time.Now()}
	stop := rpc.Repeat(recallEvery, k.look)
	b.onStop(func(context.Context) error {
		stop()
		k.write(time.Now(), true) // before their connections end
		return nil
	})
}

// keeper is what remember's goroutine knows.
type keeper struct {
	n       *node
	b       *broker
	began   time.Time
	asked   time.Time
	written time.Time
	changes int64 // as of written
	asking  atomic.Bool
	failed  bool
}

func (k *keeper) look(now time.Time) {
	if now.Sub(k.began).Milliseconds() < group.HeardMillis && now.Sub(k.asked) >= recallAsk {
		k.asked = now
		if k.asking.CompareAndSwap(false, true) {
			go k.ask() // a stop does not wait for a node that does not answer
		}
	}
	if k.b.front.Load().Clients().Changes() != k.changes || now.Sub(k.written) >= recallFresh {
		k.write(now, false)
	}
}

func (k *keeper) write(now time.Time, stops bool) {
	front := k.b.front.Load()
	k.written, k.changes = now, front.Clients().Changes()
	r := front.Recollect()
	r.Stopped = stops
	text, err := json.Marshal(r)
	if err == nil {
		err = vfs.ReplaceFile(vfs.OS{}, filepath.Join(k.b.dir, recallName), text)
	}
	if err != nil && !k.failed {
		k.n.log.Warn("the client registry snapshot was not written: after a restart consumers may wait for 30 s",
			"broker", k.b.name, "err", err)
	}
	k.failed = err != nil
}

// ask takes what another member hears, if there is one that was there long enough.
func (k *keeper) ask() {
	defer k.asking.Store(false)
	for _, p := range k.n.conf.Replication.Nodes {
		addr := k.n.memberAddr(k.b.name, p.ID)
		if p.ID == k.n.conf.Replication.ID || addr == "" {
			continue
		}
		if r := hears(addr); r != nil && r.Complete {
			k.b.front.Load().Clients().Recall(r.AtMillis, r)
			return
		}
	}
}

// hears asks a member who is connected to it; nil: it does not answer.
func hears(addr string) *group.Recollection {
	c := admin.BrokerAt(addr, recallAnswer)
	defer c.Close()
	f, err := c.Do(wire.Recollection, nil, nil)
	r := &group.Recollection{}
	if err != nil || f.Code != 0 || json.Unmarshal(f.Body, r) != nil {
		return nil
	}
	r.AtMillis, r.Now = time.Now().UnixMilli(), true // the other node's clock may be another one
	return r
}
