package shard

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// UpdateSetting replaces a setting with the result of update, and waits until that is applied. update gets the current value,
// and the log position of the entry that will store the new one. It may be called more than once, also by the shard's
// loop, and must not block.
//
// The command gets a separate entry, and nothing else is proposed until it is applied. The next update therefore sees its
// result, even if the caller has stopped waiting for it.
func (s *Shard) UpdateSetting(ctx context.Context, name string, update func(old []byte, position int64) []byte) error {
	bodyAt := func(position int64) []byte {
		body, _ := json.Marshal(catalog.Setting{Name: name, Value: update(s.catalog.Setting(name), position)}) // it cannot fail
		return body
	}
	estimate := bodyAt(s.log.EndPos())
	if len(estimate) > CommandMax {
		return fmt.Errorf("command of %d bytes (limit %d): %w", len(estimate), CommandMax, ErrTooLarge)
	}
	return s.do(ctx, command{kind: entry.KindSetting, body: estimate, bodyAt: bodyAt, done: make(chan error, 1)})
}
