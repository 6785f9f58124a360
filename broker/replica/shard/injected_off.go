//go:build !injectbugs

package shard

import (
	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// This file replaces injected.go in ordinary builds, which contain no injected bugs.

func (*env) injected(inject.Bug, *Proposal) bool { return false }

func (*env) injectEarlyAnswer([]*Batch) {}

func (*env) injectStrip(*Batch) {}

func (*checkpoints) injectForget() {}

func (*env) fireSpan(job *fireJob, _ timer.Cursor) (from, to timer.Cursor) { return job.from, job.to }

func acksUnchecked(delivery.Key, int64, []*delivery.SettleRequest) []entry.PopAcks {
	panic("unreachable")
}

func (*StoredReader) loadUnchecked(int64) error { panic("unreachable") }
