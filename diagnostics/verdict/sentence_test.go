package verdict

import (
	"strings"
	"testing"
	"time"
)

func expectSentence(t *testing.T, v *Verdict, now int64, want string) {
	t.Helper()
	teller := Teller{NowMillis: now, Zone: time.UTC}
	if got := teller.Sentence(v); !strings.Contains(got, want) {
		t.Errorf("%q does not say %q", got, want)
	}
}

func TestSpans(t *testing.T) {
	for micros, want := range map[int64]string{
		-5: "less than 1 ms", 999_000: "999 ms", 2_500_000: "2.5 s", 30_000_000: "30 s", 90_000_000: "1 min 30 s",
		7_260_000_000: "2 h 1 min", 200_000_000_000: "2 d 7 h",
	} {
		if got := Span(micros); got != want {
			t.Errorf("%d µs: %q, want %q", micros, got, want)
		}
	}
}

func TestTimesOfOtherDaysHaveTheirDate(t *testing.T) {
	teller := Teller{NowMillis: 2 * 24 * 3600 * 1000, Zone: time.FixedZone("", 3600)}
	if got := teller.At(1_000_000); got != "1970-01-01 01:00:01" {
		t.Error(got)
	}
}

func TestSentenceOfAnOfflineGroup(t *testing.T) {
	teller := Teller{Zone: time.UTC}
	const want = "not delivered: no member of billing is online"
	if got := teller.Sentence(&Verdict{State: Offline, Group: "billing"}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
