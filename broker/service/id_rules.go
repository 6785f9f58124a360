package service

import (
	"context"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// The trail does not read a topic's idFields or its schema, but a businessid.History in the broker group's log. This file
// keeps that history current. It outlives a deleted topic, whose retries and scheduled messages may still be stored.

// idRules is the state of Admin.SyncIDRules.
type idRules struct {
	turn   chan struct{}  // has one element during a sync
	synced idRulesVersion // guarded by turn
	failed atomic.Uint64  // counts the changes of topics that may have left a history out of step
}

// An idRulesVersion changes whenever a history may need an update.
type idRulesVersion struct{ term, schemas, failed uint64 }

// recordIDRule adds a change to a topic's history unless that is current. The caller must hold the topic's lock.
func (s *Admin) recordIDRule(ctx context.Context, t *catalog.Topic) (recorded bool, err *core.Error) {
	name, rule := businessid.HistoryPrefix+t.Name, t.IDRule()
	history, _ := businessid.ParseHistory(s.Setting(name)) // a damaged one is replaced
	latest := history.Latest()
	next := businessid.Change{Rule: rule.String()}
	if layouts := s.store.Opts.Layouts; layouts != nil && !rule.IsOff() {
		var known bool
		if next.Layout, known = layouts.Of(t.Name); !known {
			next.Layout = latest.Layout
		}
	}
	if next.SameRule(latest) {
		return false, nil
	}
	return true, s.store.Reject(s.store.Shard.UpdateSetting(ctx, name, func(old []byte, position int64) []byte {
		history, _ := businessid.ParseHistory(old)
		return history.With(businessid.Change{Position: position, Rule: next.Rule, Layout: next.Layout}).Encode()
	}))
}

// storeTopic commits a topic's settings. Its ID rule comes first, so that no message of a new topic is indexed by another rule.
func (s *Admin) storeTopic(ctx context.Context, t *catalog.Topic, bySend bool) *core.Error {
	recorded, err := s.recordIDRule(ctx, t)
	if err == nil {
		err = s.store.Do(ctx, entry.KindTopicPut, catalog.Entry{Topic: *t, BySend: bySend})
	}
	if err != nil && recorded {
		s.idRules.failed.Add(1)
	}
	return err
}

// SyncIDRules updates the histories of all topics after a change of a schema, a failed change of a topic, or an election.
// The last leader may have run a version without histories. At other times, and on a follower, it returns at once.
func (s *Admin) SyncIDRules(ctx context.Context) *core.Error {
	if !s.store.Leads() {
		return nil
	}
	r := &s.idRules
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return s.store.Reject(ctx.Err())
	}
	version := idRulesVersion{term: s.store.Shard.Status().Term, failed: r.failed.Load()}
	if layouts := s.store.Opts.Layouts; layouts != nil {
		version.schemas = layouts.Version()
	}
	if version == r.synced {
		return nil
	}
	if version.failed != r.synced.failed { // a command whose caller has stopped waiting may still be in flight
		if err := s.PutSetting(ctx, businessid.HistoryPrefix, nil); err != nil {
			return err
		}
	}
	for _, e := range s.store.Catalog.All() {
		if err := s.syncIDRule(ctx, e.Name); err != nil {
			return err
		}
	}
	r.synced = version
	return nil
}

func (s *Admin) syncIDRule(ctx context.Context, topic string) (err *core.Error) {
	defer s.topicLocks.lock(topic)()
	if t, ok := s.Topic(topic); ok {
		_, err = s.recordIDRule(ctx, &t)
	}
	return err
}
