package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
)

// A group's only replica does not start if its log has lost its end. The operator can force it by deleting the watermark, and the
// lost messages' offsets are then reused. This file records a fork in that case, so that consumers do not skip the new messages.

// lostEndFile outlives the watermark. It is written by the start that fails, and removed by the next one that succeeds.
const lostEndFile = "lost-end.json"

type lostEnd struct {
	Synced uint64 `json:"synced"` // the last entry that had been synced
}

// noteLostEnd saves how far a log that cannot be opened had reached.
func (o *Options) noteLostEnd() error {
	synced, err := seglog.SyncedIndex(o.FS, o.Dir)
	if err != nil || synced == 0 {
		return err
	}
	return statefile.Write(o.FS, filepath.Join(o.Dir, lostEndFile), lostEnd{synced})
}

// forkAtLostEnd records a fork at end, the position at which the log was opened, if an earlier start found that it had been longer.
func (s *Shard) forkAtLostEnd(ctx context.Context, index uint64, end int64) error {
	name, lost := filepath.Join(s.opts.Dir, lostEndFile), lostEnd{}
	err := statefile.Read(s.opts.FS, name, 1<<10, &lost)
	damaged := errors.Is(err, statefile.ErrDamaged)
	if err != nil && !damaged {
		if statefile.Lost(err) {
			return nil
		}
		return err
	}
	if damaged || index < lost.Synced {
		s.opts.Log.Warn("starting without the end of the log; consumers that had read further are moved back", "entry", index,
			"synced", lost.Synced)
		points := append(fork.Decode(s.catalog.Setting(fork.Setting)), fork.Point{Pos: end, Micros: s.opts.Now().UnixMicro()})
		body, _ := json.Marshal(catalog.Setting{Name: fork.Setting, Value: fork.Encode(points)})
		if err := s.Do(ctx, entry.KindSetting, body); err != nil {
			return fmt.Errorf("record that the log in %s has lost its end: %w", s.opts.Dir, err)
		}
	}
	return s.opts.FS.Remove(name)
}
