package groups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/group"
)

const clientsCall peer.Call[peer.None, group.Snapshot] = wire.Recollection

// Clients send a heartbeat only every 30 seconds. So that a restarted replica does not have to wait for those, it
// saves its client registry to a file, and also fetches the registry of another replica when it starts.
const (
	registrySaveInterval    = time.Second      // how often changes are saved
	registryRefreshInterval = 30 * time.Second // how often an unchanged file is marked as current, to keep it from expiring
	registryFetchInterval   = 5 * time.Second
	registryFetchTimeout    = time.Second
)

// SaveClients saves b's client registry periodically until b stops.
func (s *Set) SaveClients(b *Replica) {
	k := &registrySaver{set: s, b: b, start: time.Now()}
	stop := rpc.Repeat(registrySaveInterval, k.tick)
	b.Stops.Add(func(context.Context) error {
		stop()
		k.write(time.Now(), true) // before the connections close
		return nil
	})
}

// registrySaver is the state of the goroutine that SaveClients starts.
type registrySaver struct {
	set       *Set
	b         *Replica
	start     time.Time
	lastFetch time.Time
	written   time.Time
	changes   int64 // the registry's change count at the last write
	fetching  atomic.Bool
	failed    bool
}

func (k *registrySaver) tick(now time.Time) {
	if now.Sub(k.start).Milliseconds() < group.HeardMillis && now.Sub(k.lastFetch) >= registryFetchInterval {
		k.lastFetch = now
		if k.fetching.CompareAndSwap(false, true) {
			go k.fetch() // do not delay shutdown for an unresponsive node
		}
	}
	if k.written.IsZero() || k.b.Remoting.Load().Clients().Changes() != k.changes {
		k.write(now, false)
	} else if now.Sub(k.written) >= registryRefreshInterval {
		k.refresh(now)
	}
}

func (k *registrySaver) refresh(now time.Time) {
	k.written = now
	if k.failed || group.RenewSaved(k.b.Dir, now) != nil {
		k.write(now, false)
	}
}

func (k *registrySaver) write(now time.Time, stopping bool) {
	srv := k.b.Remoting.Load()
	k.written, k.changes = now, srv.Clients().Changes()
	r := srv.Recollect()
	r.Stopped = stopping
	err := r.Save(k.b.Dir)
	if err != nil && !k.failed {
		k.set.Log.Warn("cannot save the client registry; after a restart, consumers may stall for up to 30s",
			"broker", k.b.Name, "err", err)
	}
	k.failed = err != nil
}

// fetch fetches the client registry from the first other replica that has a complete one.
func (k *registrySaver) fetch() {
	defer k.fetching.Store(false)
	for _, p := range k.set.Nodes {
		addr := k.set.Addr(k.b.Name, p.ID)
		if p.ID == k.set.Self || addr == "" {
			continue
		}
		if r := fetchRegistry(&k.b.Pool, addr); r != nil && r.Complete {
			k.b.Remoting.Load().Clients().Restore(r.AtMillis, r)
			return
		}
	}
}

// fetchRegistry fetches a replica's client registry. It returns nil on failure.
func fetchRegistry(pool *admin.Pool, addr string) *group.Snapshot {
	r, err := clientsCall.Pooled(pool, addr, registryFetchTimeout, peer.None{})
	if err != nil {
		return nil
	}
	r.AtMillis, r.Live = time.Now().UnixMilli(), true // do not trust the other node's clock
	return &r
}
