package idindex

import (
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An Index implements derive.IDIndex for one broker group.
type Index struct {
	Key *Key
}

// Hasher implements derive.IDIndex.
func (x *Index) Hasher() *trail.IDHasher { return x.Key.await() }

// RuleAt implements derive.IDIndex.
func (x *Index) RuleAt(string, int64) *businessid.Rule { return businessid.Auto }
