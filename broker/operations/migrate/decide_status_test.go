package migrate

import (
	"cmp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
)

func TestStatusShowsThePresent(t *testing.T) {
	type topics = map[string]topicSighting
	open, gone := topicSighting{writableOn: []string{"old"}}, []note{blocker("no-master")}
	for name, c := range map[string]struct {
		finished bool
		sighting
		want string
	}{
		"unchanged":             {false, sighting{topics: topics{"t": {}, "u": open}}, "some-shifted t:on-contrail u:on-apache"},
		"deleted":               {false, sighting{topics: topics{"t": {}}}, "all-shifted t:on-contrail"},
		"read-only":             {false, sighting{topics: topics{"t": {}, "u": {}}}, "all-shifted t:on-contrail u:not-writable"},
		"reopened":              {false, sighting{topics: topics{"t": open}}, "some-shifted t:reopened"},
		"unreadable":            {false, sighting{failures: gone}, "partly-unknown t:on-contrail u:on-apache no-master"},
		"created after finish":  {true, sighting{topics: topics{"t": {}, "new": open}}, "some-shifted new:on-apache t:on-contrail"},
		"stopped after finish":  {true, sighting{failures: gone}, "finished t:on-contrail u:on-apache"},
		"seen before the shift": {false, sighting{state: registry.Of(0), topics: topics{"t": open}}, "all-shifted t:on-contrail"},
	} {
		state := applied(t, registry.Of(0), edit(registry.KindMigration, registry.MigrationName, 0, source{Finished: c.finished}),
			edit(kindTopic, "t", 0, topic{Share: 100, Listed: true}), edit(kindTopic, "u", 0, topic{}))
		c.state = cmp.Or(c.state, state)
		m := statusOf(state, &c.sighting)
		got := m.Summary.Code
		for _, t := range m.Topics {
			got += " " + t.Name + ":" + t.Note.Code
		}
		for _, n := range m.Notes {
			got += " " + n.Code
		}
		if got != c.want || m.Finished != (m.Summary.Code == "finished") {
			t.Errorf("%s: got %q, finished %v", name, got, m.Finished)
		}
	}
}

func TestStatusOfAnEarlierRelease(t *testing.T) {
	state := registry.Of(1,
		registry.Object{Kind: "migration", Name: "apache", Version: 1, Spec: []byte(`{"nameServers":"a:1","cluster":"old","poll":30000000000,"brokers":["b"]}`)},
		registry.Object{Kind: "migration topic", Name: "t", Version: 1, Spec: []byte(`{"type":"FIFO","ordered":true,"listed":true,"gaveUp":{"level":"blocker","code":"gave-up"}}`)})
	if m := statusOf(state, &sighting{state: state}); m.Cluster != "old" || len(m.Topics) != 1 || m.Topics[0].Note.Code != "gave-up" {
		t.Errorf("got %+v", m)
	}
}

func TestStatusDoesNotWaitForASlowCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lookout
		var runs atomic.Int32
		state, answer := registry.Of(0), make(chan struct{})
		observe := func(s *sighting) { runs.Add(1); <-answer; s.changes = []note{warning("group-changed")} }
		for range 2 {
			if got := codes(l.get(state, observe).failures); got != "slow" {
				t.Errorf("got %q", got)
			}
		}
		close(answer)
		synctest.Wait()
		if got := codes(l.get(state, observe).changes); got != "group-changed" || runs.Load() != 1 {
			t.Errorf("got %q after %d observations", got, runs.Load())
		}
		time.Sleep(statusReuse + time.Second)
		if l.get(state, observe); runs.Load() != 2 {
			t.Error("an old observation was reused")
		}
	})
}
