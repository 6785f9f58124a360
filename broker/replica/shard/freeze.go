package shard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strconv"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// frozenSetting holds the Epoch.Term in which the group accepts no writes. It is in the log so that it binds every later
// leader, and it lapses with the next promotion.
const frozenSetting = "frozen"

// ErrFrozen is returned for writes during a planned switch.
var ErrFrozen = errors.New("the cluster is switching to its other site (contrail site status)")

// Freeze stores the pending offset commits and then stops all writes, or allows writes again. It must be called on the
// leader.
func (s *Shard) Freeze(ctx context.Context, on bool) error {
	if on && !s.Frozen() {
		s.storeOffsets()
	}
	return s.Do(ctx, entry.KindSetting, s.freezeCommand(on))
}

func (s *Shard) freezeCommand(on bool) []byte {
	setting := catalog.Setting{Name: frozenSetting}
	if on {
		setting.Value = strconv.AppendUint(nil, s.opts.Epoch.Term, 10)
	}
	body, _ := json.Marshal(setting) // a string and bytes always encode
	return body
}

// Fence rejects all further writes at this replica, whose site has been replaced as the primary.
func (s *Shard) Fence() { s.proposer.fenced.Store(true) }

// Frozen reports whether writes are rejected.
func (s *Shard) Frozen() bool { return s.proposer.frozen() }

func (s *proposer) frozen() bool {
	value := s.catalog.Setting(frozenSetting)
	return s.fenced.Load() || len(value) > 0 && string(value) == strconv.FormatUint(s.opts.Epoch.Term, 10)
}

// freezes reports whether c comes from Freeze.
func (c *command) freezes() bool {
	return c.kind == entry.KindSetting && bytes.HasPrefix(c.body, []byte(`{"name":"`+frozenSetting+`"`))
}
