package meta

import (
	"context"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/state/registry"
)

const userPollInterval = 100 * time.Millisecond // how often changes to users are applied

// Reloader returns a function that loads any newer users and teams into the guard.
func (u *Users) Reloader(objects *Registry) func() {
	var mu sync.Mutex
	loaded := &registry.State{}
	return func() {
		u.Reload()
		mu.Lock()
		defer mu.Unlock()
		if state := objects.Current(); !state.Same(loaded, registry.KindTeam) {
			owned := map[string]access.Owned{}
			for name, t := range state.Teams() {
				if t.Grants {
					owned[name] = access.Owned{Topics: t.Topics, Groups: t.Groups}
				}
			}
			u.Guard.SetTeams(owned)
			loaded = state
		}
	}
}

// Load loads the stored users and, on a single node, creates the super user if there is none. It must run before
// the broker ports open. u may be nil.
func (u *Users) Load(ctx context.Context, replicated bool) error {
	if u == nil {
		return nil
	}
	if replicated {
		u.AwaitReadable(ctx)
	}
	u.Open.Store(true)
	u.Reload()
	if replicated { // no leader yet; Follow creates the super user
		return nil
	}
	return u.EnsureSuperUser(ctx)
}

// Follow applies changes to the users in the background until stop is called. u may be nil.
func (u *Users) Follow(ctx context.Context) (stop func()) {
	if u == nil {
		return func() {}
	}
	last := ""
	return rpc.Repeat(userPollInterval, func(time.Time) {
		u.Guard.Refresh()
		if err := u.EnsureSuperUser(ctx); err != nil && err.Error() != last {
			last = err.Error()
			u.Log.Error("cannot create the super user yet; will retry", "err", err)
		}
	})
}
