package inspect

import "testing"

func TestRemovalNeedsABackupOnlyOfNewerMessages(t *testing.T) {
	r := &Removal{Stored: map[string]int64{"old": 10, "orders": 100}}
	for succeeded, want := range map[int64]int{0: 0, 50: 1, 101: 0} {
		if got := (Backups{Succeeded: succeeded}).ObstaclesTo(r); len(got) != want {
			t.Errorf("a backup at %d: %+v", succeeded, got)
		}
	}
}
