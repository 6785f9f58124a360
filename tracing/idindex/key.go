// Package idindex provides the two inputs of the trail's index of business IDs: the cluster's hash key, and the rule that
// each topic had at each position of the log. Both come from the log. The only goroutine is the caller's, in Key.Run.
package idindex

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The registry object that stores the hash key. It is not encrypted: the same log holds the bodies, and the key must stay
// readable in a cluster with another cluster key.
const (
	keyKind = "trail secret"
	keyName = "business IDs"
)

type keySpec struct {
	Key []byte `json:"key"`
}

const (
	// maxKeyWait is how long the trail waits for the key, once in the life of a node.
	maxKeyWait = 5 * time.Second
	// The interval between attempts to load or create the key doubles from minRetry to maxRetry.
	minRetry = 10 * time.Millisecond
	maxRetry = time.Second
)

// A Registry stores the objects that a cluster's nodes share.
type Registry interface {
	Current() *registry.State
	Change(context.Context, *registry.Change) error
}

// A Key provides the cluster's hash key. It is safe for concurrent use.
type Key struct {
	registry Registry
	log      *slog.Logger
	hasher   atomic.Pointer[trail.IDHasher]
	done     chan struct{} // closed when Run returns
	wait     sync.Once
}

// NewKey returns the Key of a registry. The caller must call Run.
func NewKey(r Registry, log *slog.Logger) *Key {
	return &Key{registry: r, log: log, done: make(chan struct{})}
}

// Run loads the key, and creates it if the cluster has none. It returns when the key is known or ctx is canceled.
func (k *Key) Run(ctx context.Context) {
	defer close(k.done)
	start, warned := time.Now(), false
	for delay := minRetry; ; delay = min(2*delay, maxRetry) {
		err := k.create(ctx)
		if k.Hasher() != nil {
			return
		}
		if !warned && time.Since(start) > maxKeyWait && ctx.Err() == nil {
			warned = true
			k.log.Warn("business IDs are not indexed until the cluster's hash key is available; will retry", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}

// create stores a new key unless the cluster has one. If several nodes try at once, one of them succeeds.
func (k *Key) create(ctx context.Context) error {
	state := k.registry.Current()
	if h, err := hasherIn(state); h != nil || err != nil {
		return err
	}
	if state.Err() != nil {
		return state.Err()
	}
	spec, _ := json.Marshal(keySpec{trail.NewIDKey()}) // it cannot fail
	mustNotExist := new(uint64)
	return k.registry.Change(ctx, &registry.Change{By: "contrail",
		Edits: []registry.Edit{{Kind: keyKind, Name: keyName, Spec: spec, IfVersion: mustNotExist}}})
}

// hasherIn returns nil if a state has no key.
func hasherIn(state *registry.State) (*trail.IDHasher, error) {
	o, ok := state.Get(keyKind, keyName)
	if !ok {
		return nil, nil
	}
	var spec keySpec
	if json.Unmarshal(o.Spec, &spec) != nil {
		return nil, errors.New("the stored key cannot be decoded") // the decoder's error could quote it
	}
	h, err := trail.NewIDHasher(spec.Key)
	if err != nil {
		return nil, fmt.Errorf("the stored key is invalid: %w", err)
	}
	return h, nil
}

// Hasher returns nil if this node does not have the key yet. It does not wait.
func (k *Key) Hasher() *trail.IDHasher {
	if h := k.hasher.Load(); h != nil {
		return h
	}
	h, _ := hasherIn(k.registry.Current()) // Run reports the error
	k.hasher.CompareAndSwap(nil, h)
	return k.hasher.Load()
}

// await is like Hasher, but its first call waits a few seconds for the key, so that a new cluster's first message is
// indexed. Later calls are cheap enough to be made for every message.
func (k *Key) await() *trail.IDHasher {
	k.wait.Do(func() {
		for deadline := time.After(maxKeyWait); k.Hasher() == nil; {
			select {
			case <-k.done:
				return
			case <-deadline:
				return
			case <-time.After(minRetry):
			}
		}
	})
	return k.hasher.Load()
}
