package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// The registry object that stores an inspect.RetentionOverride. It is emptied rather than deleted, so that it also
// records the user that restored the configured limits.
const (
	settingKind   = "setting"
	retentionName = "retention"
)

// A Setting combines the retention limits in the registry with those in the node's configuration file.
//
// Deletion is paused until Resume is called. A node that has just started may not know the stored limits yet, and its
// file could delete messages that the cluster is meant to keep.
type Setting struct {
	File         inspect.RetentionLimits // as configured
	IgnoreStored bool                    // whether File applies whatever the registry has
	Tiered       bool                    // whether log.store is set
	Check        func(keepFor time.Duration, keepBytes int64) error
	Registry     *meta.Registry

	refreshing sync.Mutex
	applied    atomic.Pointer[inspect.RetentionOverride]
	resumed    atomic.Bool
}

// Stored returns the retention setting in the newest registry state that this node knows.
func (r *Setting) Stored() (inspect.StoredRetention, error) {
	o, ok := r.Registry.Current().Get(settingKind, retentionName)
	s := inspect.StoredRetention{Version: o.Version, ChangedBy: o.ChangedBy, ChangedAt: o.ChangedAt}
	if !ok {
		return s, nil
	}
	if err := json.Unmarshal(o.Spec, &s.Override); err != nil {
		return s, fmt.Errorf("decode the stored retention: %w", err)
	}
	return s, nil
}

// Refresh puts the stored limits into effect. It reports whether the limits on this node changed.
func (r *Setting) Refresh() (changed bool, err error) {
	r.refreshing.Lock()
	defer r.refreshing.Unlock()
	s, err := r.Stored()
	if err != nil {
		return false, err
	}
	before := r.Status().Effective
	r.applied.Store(&s.Override)
	return r.Status().Effective != before, nil
}

// Resume allows deletion, as soon as Refresh has succeeded.
func (r *Setting) Resume() { r.resumed.Store(true) }

// Status returns the limits on this node. It does not block.
func (r *Setting) Status() inspect.NodeRetention {
	s := inspect.NodeRetention{Effective: r.File, Configured: r.File, IgnoresStored: r.IgnoreStored, Tiered: r.Tiered}
	if r.IgnoreStored {
		return s
	}
	s.Paused = !r.resumed.Load()
	if o := r.applied.Load(); o != nil {
		s.Effective = o.Over(r.File)
	} else {
		s.Paused = true
	}
	return s
}

// Limits implements shard.Options.Retention.
func (r *Setting) Limits() shard.Retention {
	s := r.Status()
	limits := ShardLimits(s.Effective)
	limits.Paused = s.Paused
	return limits
}

// ShardLimits converts limits to the form that a shard uses.
func ShardLimits(l inspect.RetentionLimits) shard.Retention {
	return shard.Retention{Age: time.Duration(l.KeepFor) * time.Millisecond, Bytes: l.KeepBytes,
		Letters: time.Duration(l.KeepLetters) * time.Millisecond}
}

// VoterLimits returns the limits that each voter would have if o were stored. A voter that has not reported is assumed
// to have the strictest limits of the other nodes, so that a preview errs towards a warning.
func VoterLimits(o inspect.RetentionOverride, voters []uint64, nodes []inspect.NodeHealth) (limits []shard.Retention) {
	var strictest shard.Retention
	reported := map[uint64]shard.Retention{}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		own := n.Status.Retention.Configured
		if !n.Status.Retention.IgnoresStored {
			own = o.Over(own)
		}
		r := ShardLimits(own)
		reported[n.ID], strictest = r, r.Tightened(cmp.Or(strictest, r))
	}
	for _, id := range voters {
		limits = append(limits, cmp.Or(reported[id], strictest))
	}
	return limits
}

// Edit returns o with a change applied, or an error if the change is invalid.
func (r *Setting) Edit(o inspect.RetentionOverride, c *inspect.RetentionChange) (inspect.RetentionOverride, error) {
	if strings.TrimSpace(c.KeepFor+c.KeepBytes+c.KeepLetters) == "" {
		return o, errors.New("the change sets no limit: give keepFor, keepBytes or keepDeadLettersFor")
	}
	err := cmp.Or(editLimit(&o.KeepFor, "log.keepFor", c.KeepFor, parseMillis),
		editLimit(&o.KeepBytes, "log.keepBytes", c.KeepBytes, parse.Size),
		editLimit(&o.KeepLetters, "log.keepDeadLettersFor", c.KeepLetters, parseMillis))
	if err != nil {
		return o, err
	}
	limits := ShardLimits(o.Over(r.Status().Configured))
	return o, r.Check(limits.Age, limits.Bytes)
}

func editLimit(limit **int64, name, text string, parse func(string) (int64, error)) error {
	switch text = strings.TrimSpace(text); {
	case text == "":
	case strings.EqualFold(text, inspect.FromFile):
		*limit = nil
	default:
		v, err := parse(text)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if v < 0 {
			return fmt.Errorf("invalid %s %.100q: must not be negative", name, text)
		}
		*limit = &v
	}
	return nil
}

func parseMillis(text string) (int64, error) {
	d, err := parse.Duration(text)
	return d.Milliseconds(), err
}

// Store commits the limits, provided that the stored setting still has the given version. It returns the errors of
// Registry.Change.
func (r *Setting) Store(ctx context.Context, o inspect.RetentionOverride, version uint64, by string) error {
	spec, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return r.Registry.Change(ctx, &registry.Change{By: by,
		Edits: []registry.Edit{{Kind: settingKind, Name: retentionName, Spec: spec, IfVersion: &version}}})
}
