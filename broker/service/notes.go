package service

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// The internal settings that hold notes.
const (
	BroadcastersSetting  = shard.BroadcastersSetting
	LastTagsSetting      = shard.LastTagsSetting
	DeletedTopicsSetting = "deleted-topics"
	NewTopicsSetting     = "new-topics"
)

// maxNotes limits the notes in one setting. A further one replaces the oldest.
const maxNotes = 1000

// A note is a fact about a topic or a consumer group that must survive a restart and a change of leader.
type note struct {
	AtMillis int64    `json:"at"`
	Names    []string `json:"names,omitempty"`

	Rewinds []broadcastReader `json:"rewinds,omitempty"` // only for a deleted topic
}

// notes holds notes by the name of their subject. They share one setting, because the log has no command that deletes a setting.
type notes struct {
	store   *core.Store
	setting string

	changing sync.Mutex // held while a change is committed

	mu      sync.Mutex
	encoded []byte // the value that decoded is from
	decoded map[string]note
}

// all returns the applied notes. The caller must not modify them.
func (n *notes) all() map[string]note {
	n.mu.Lock()
	defer n.mu.Unlock()
	value := n.store.Catalog.Setting(n.setting)
	if len(value) == 0 {
		return nil
	}
	if isCached := len(n.encoded) > 0 && &value[0] == &n.encoded[0]; !isCached { // a value is replaced, never modified
		n.encoded, n.decoded = value, nil
		if err := json.Unmarshal(value, &n.decoded); err != nil {
			n.store.Opts.Log.Warn("cannot decode an internal setting", "setting", n.setting, "err", err)
		}
	}
	return n.decoded
}

// put stores the note about a subject.
func (n *notes) put(ctx context.Context, subject string, v note) *core.Error {
	return n.change(ctx, func(all map[string]note) {
		delete(all, subject)
		if len(all) >= maxNotes {
			byAge := func(a, b string) int { return cmp.Compare(all[a].AtMillis, all[b].AtMillis) }
			oldest := slices.MinFunc(slices.Collect(maps.Keys(all)), byAge)
			n.store.Opts.Log.Warn("an internal setting is full, and loses its oldest entry", "setting", n.setting, "entry", oldest, "limit", maxNotes)
			delete(all, oldest)
		}
		all[subject] = v
	})
}

// remove deletes the note about a subject, if there is one.
func (n *notes) remove(ctx context.Context, subject string) *core.Error {
	if _, exists := n.all()[subject]; !exists {
		return nil
	}
	return n.change(ctx, func(all map[string]note) { delete(all, subject) })
}

func (n *notes) change(ctx context.Context, edit func(map[string]note)) *core.Error {
	n.changing.Lock()
	defer n.changing.Unlock()
	if err := n.store.LeaderOnly(); err != nil { // only then are the applied notes the latest
		return err
	}
	next := map[string]note{}
	maps.Copy(next, n.all())
	edit(next)
	value, _ := json.Marshal(next) // cannot fail for this type
	return n.store.Do(ctx, entry.KindSetting, catalog.Setting{Name: n.setting, Value: value})
}
