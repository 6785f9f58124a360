package inspect

import "testing"

func TestFlowSince(t *testing.T) {
	then, now := Flow{10, 8, 1000, 800, 2, 20}, Flow{15, 9, 1500, 900, 5, 50}
	if got := now.Since(then); got != (Flow{5, 1, 500, 100, 3, 30}) || then.Plus(got) != now {
		t.Errorf("%+v", got)
	}
	if again := (Flow{3, 2, 300, 200, 1, 10}); again.Since(now) != again {
		t.Errorf("Since after a restart = %+v, want the current counters", again.Since(now))
	}
}
