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

// Clients send a heartbeat only every 30 seconds. To know them right after a restart, a replica saves its
// client registry to a file, and also fetches the registry of another replica when it starts.
const (
	recallName   = "clients.json"
	recallEvery  = time.Second      // how often changes are saved
	recallFresh  = 30 * time.Second // how often the file is rewritten without changes, to keep it from expiring
	recallAsk    = 5 * time.Second
	recallAnswer = time.Second
	recallMax    = 256 << 20 // maximum file size; enough for a few million consumers
)

// recalled reads the client registry saved before the restart. It returns nil if there is none.
func (b *broker) recalled() *group.Snapshot {
	text, err := vfs.ReadFile(vfs.OS{}, filepath.Join(b.dir, recallName), recallMax)
	r := &group.Snapshot{}
	if err != nil || json.Unmarshal(text, r) != nil {
		return nil
	}
	return r
}

// remember keeps saving b's client registry until b stops.
func (n *node) remember(b *broker) {
	k := &keeper{n: n, b: b, began: time.Now()}
	stop := rpc.Repeat(recallEvery, k.look)
	b.onStop(func(context.Context) error {
		stop()
		k.write(time.Now(), true) // before the connections close
		return nil
	})
}

// keeper is the state of remember's goroutine.
type keeper struct {
	n       *node
	b       *broker
	began   time.Time
	asked   time.Time
	written time.Time
	changes int64 // the registry's change count at the last write
	asking  atomic.Bool
	failed  bool
}

func (k *keeper) look(now time.Time) {
	if now.Sub(k.began).Milliseconds() < group.HeardMillis && now.Sub(k.asked) >= recallAsk {
		k.asked = now
		if k.asking.CompareAndSwap(false, true) {
			go k.ask() // do not delay shutdown for an unresponsive node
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

// ask fetches the client registry from the first other replica that has a complete one.
func (k *keeper) ask() {
	defer k.asking.Store(false)
	for _, p := range k.n.conf.Replication.Nodes {
		addr := k.n.memberAddr(k.b.name, p.ID)
		if p.ID == k.n.conf.Replication.ID || addr == "" {
			continue
		}
		if r := hears(addr); r != nil && r.Complete {
			k.b.front.Load().Clients().Restore(r.AtMillis, r)
			return
		}
	}
}

// hears fetches a replica's client registry. It returns nil on failure.
func hears(addr string) *group.Snapshot {
	c := admin.BrokerAt(addr, recallAnswer)
	defer c.Close()
	f, err := c.Do(wire.Recollection, nil, nil)
	r := &group.Snapshot{}
	if err != nil || f.Code != 0 || json.Unmarshal(f.Body, r) != nil {
		return nil
	}
	r.AtMillis, r.Live = time.Now().UnixMilli(), true // do not trust the other node's clock
	return r
}
