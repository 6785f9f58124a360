package engine

import "testing"

// A power failure is reported only if the data was left open under an earlier boot ID.
func TestDetectPowerFailure(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		what, boot string
		close, cut bool
	}{
		{"the first start", "a", false, false},
		{"a killed process", "a", false, false},
		{"lost power", "b", true, true},
		{"an orderly end, then another run of the machine", "c", false, false},
		{"a kernel that tells nothing", "", false, false},
		{"lost power again", "d", false, true},
	} {
		cut, err := markOpen(dir, step.boot)
		if err != nil || cut != step.cut {
			t.Errorf("%s: cut %t, %v", step.what, cut, err)
		}
		if step.close {
			if err := markClosed(dir); err != nil {
				t.Error(err)
			}
		}
	}
}
