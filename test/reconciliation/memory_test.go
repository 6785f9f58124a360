package reconciliation

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TestInMemory repeats other tests with a trail in memory.
func TestInMemory(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"outcomes": TestOutcomes, "fates of keys": TestFatesOfKeys, "only in the log": TestMessageThatOnlyTheLogHas,
		"failed leader": TestFailedLeader, "recreated topic": TestRecreatedTopic,
		"removed group": TestRemovedBrokerGroup, "simulator": TestMatchesSimulator,
		"late messages": TestLateMessages, "results of a late rule": TestResultsOfALateRule,
		"follow-ups": TestFollowUps, "by business ID": TestFollowUpsByBusinessID, "with another prefix": TestFollowUpsWithAnotherPrefix,
		"unmatched": TestUnmatched, "replay": TestAReplayDoesNotRepeatWhatWasFollowedUp, "start of traffic": TestTrafficKnowsWhenItStarted,
		"sample of keys": TestTheSampleOfKeysIsTheSameInEveryTopic, "sample of IDs": TestTheSampleOfBusinessIDs, "forms": TestTheStoreFindsTheFormsOfAKey,
	} {
		t.Run(name, test)
	}
}

func isInMemory(t testing.TB) bool { return strings.HasPrefix(t.Name(), "TestInMemory") }

// openInMemory is openStore for the tests whose names start with TestInMemory.
func openInMemory(t testing.TB, removals trail.Removals) *clickhouse.Reader {
	s, err := clickhouse.OpenInMemory(clickhouse.Options{KeepFor: keepFor, Removals: func() trail.Removals { return removals },
		IDHasher: func() *trail.IDHasher { return testHasher }},
		clickhouse.Memory{Bytes: 1 << 30, Flush: func(context.Context) error { return nil }})
	must(t, err)
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: time.Now().UnixMicro()} })
	return s.Read(trail.Everything)
}
