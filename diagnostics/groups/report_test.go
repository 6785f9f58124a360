package groups

import "testing"

func TestIdenticalReportsWithSeveralFindingsDoNotDiffer(t *testing.T) {
	r := &Report{Items: []Item{{Code: ItemFindings, Verdict: Problem, Number: 1}, {Code: ItemFindings, Verdict: Fine}}}
	if got := Compare(r, r); len(got) != 0 {
		t.Errorf("got changes %+v, want none", got)
	}
}

func TestHostOf(t *testing.T) {
	for addr, want := range map[string]string{"10.0.0.7:4711": "10.0.0.7", "10.0.0.7": "10.0.0.7",
		"[fd00::7]:4711": "fd00::7", "fd00::7": "fd00::7"} {
		if got := hostOf(addr); got != want {
			t.Errorf("hostOf(%q) = %q, want %q", addr, got, want)
		}
	}
}
