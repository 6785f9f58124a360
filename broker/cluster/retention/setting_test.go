package retention

import (
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/meta"
)

// A node must not delete by its file's limits before it knows whether the cluster stores longer ones.
func TestRetentionIsPausedUntilTheStoredLimitsAreKnown(t *testing.T) {
	r := &Setting{Registry: &meta.Registry{}}
	if _, err := r.Refresh(); err != nil || !r.Limits().Paused {
		t.Errorf("before Resume: %+v, %v", r.Limits(), err)
	}
	if r.Resume(); r.Limits().Paused {
		t.Error("still paused after Resume")
	}
	if (&Setting{IgnoreStored: true}).Limits().Paused {
		t.Error("a node that ignores the stored limits waits for them")
	}
}
