package migrate

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/registry"
)

func TestJudgeBroker(t *testing.T) {
	blind := blindSpots("old", map[string]string{"popConsumerKVServiceEnable": "true", "enableLmq": "false"}, true)
	var copied, uncopied timetable
	copied.add(uncancelable, 9, true)
	uncopied.add(stuck, 9, false)
	for _, c := range []struct {
		remains
		accept, state, want string
	}{
		{remains{}, "", stateEmpty, "empty"}, {remains{due: copied, slavesAct: true}, "", stateEmpty, "empty stop-before stop-slaves"},
		{remains{open: []string{"t"}}, "", stateInUse, "has-topics!"}, {remains{backlog: 1, transactions: 1}, "", stateInUse, "has-transactions! has-backlog!"},
		{remains{due: uncopied}, "", stateInUse, "has-held!"}, {remains{popped: 1}, "", stateInUse, "has-held!"},
		{remains{deadLetters: 1}, "", stateInUse, "has-held!"}, {remains{arriving: true}, "", stateInUse, "still-arriving!"},
		{remains{blind: blind}, "", stateUnknown, "blind-spot!"}, {remains{blind: blind}, "popConsumerKVServiceEnable", stateUnknown, "blind-spot"},
	} {
		if got := c.public().State; got != stateUnknown {
			t.Errorf("an incomplete survey says %s", got)
		}
		c.complete = true
		if got := codes(c.judge([]string{c.accept})); got != c.want || c.public().State != c.state {
			t.Errorf("%+v: got %q and %s", c, got, c.public().State)
		}
	}
}

func applied(t *testing.T, s *registry.State, edits ...registry.Edit) *registry.State {
	t.Helper()
	s, err := s.Apply(&registry.Change{Edits: edits}, epoch)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestJoinUndoesLeave(t *testing.T) {
	src := source{NameServers: "a:1;b:1", Cluster: "old", AccessKey: "admin", Secret: []byte("x"), Finished: true}
	moved := topic{Share: 100, Listed: true, Open: true, Ordered: true, Home: "home"}
	before := applied(t, registry.Of(0), edit(kindTopic, "t", 0, moved), edit(kindTopic, "reopened", 0, moved),
		edit(kindUndo, undoName("t", "old-1"), 0, undo{}), edit(kindUndo, undoName("reopened", "old-1"), 0, undo{}))
	left := applied(t, before, leaveEdits(before, src)...)
	if len(left.List(kindTopic))+len(left.List(kindUndo)) > 0 {
		t.Error("leave kept the running state")
	}
	if got, ok := resumable(left, &inspect.MigrationStep{NameServers: "b:1"}); !ok || got.Cluster != "old" || got.AccessKey != "" || got.Secret != nil {
		t.Errorf("got %+v, %v", got, ok)
	}
	for _, step := range []inspect.MigrationStep{{NameServers: "c:1"}, {NameServers: "a:1", Cluster: "other"}} {
		if _, ok := resumable(left, &step); ok {
			t.Errorf("%+v resumes the migration", step)
		}
	}
	back := applied(t, left, rejoinEdits(left, true, []string{"reopened"})...)
	if got, _ := load[topic](back, kindTopic, "t"); got.Home != "home" || len(back.List(kindTopic)) != 1 || len(back.List(kindUndo)) != 1 {
		t.Errorf("after the join: %+v, %v", got, back.List(kindUndo))
	}
	if other := applied(t, left, rejoinEdits(left, false, nil)...); len(other.List(kindTopic))+len(other.List(leftPrefix+kindTopic)) > 0 {
		t.Error("another migration inherits the topics")
	}
	src.Finished = false
	if _, ok := resumable(applied(t, before, leaveEdits(before, src)...), &inspect.MigrationStep{NameServers: "a:1"}); ok {
		t.Error("an abandoned migration is resumed")
	}
}

func TestOnlyAServerThatIsDownHasStopped(t *testing.T) {
	denied := &admin.BrokerError{Code: service.CodeNoPermission, Text: "no permission"}
	for _, c := range []struct {
		open         []string
		err          error
		accept, want string
	}{
		{nil, nil, "", ""}, {nil, blocker("unreachable"), "", ""}, {nil, blocker("no-master"), "", ""},
		{nil, denied, "", "leave-unchecked!"}, {nil, blocker("not-a-name-server"), "", "leave-unchecked!"},
		{nil, denied, "unchecked", "leave-unchecked"}, {[]string{"t"}, nil, "unchecked", "has-topics!"},
	} {
		if got := codes(judgeStopped("a", c.open, c.err, []string{c.accept})); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
