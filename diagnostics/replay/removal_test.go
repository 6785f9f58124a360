package replay

import "testing"

func TestReplayNeedsTheBrokerGroupsOfItsTopics(t *testing.T) {
	j := Job{Replay: Replay{Group: "billing", Topics: []string{"orders"}}}
	for topic, want := range map[string]bool{"orders": true, "%DLQ%billing": true, "clicks": false, "%RETRY%shipping": false} {
		if got := j.mayRead(map[string]int64{topic: 1}); got != want {
			t.Errorf("%s: got %t", topic, got)
		}
	}
}
