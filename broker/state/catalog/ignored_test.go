package catalog

import "testing"

func TestNonNumericLiteExpirationIsReported(t *testing.T) {
	for value, want := range map[string]int{"60": 0, "-1": 0, "1h": 1} {
		topic := Topic{Attributes: map[string]string{LiteExpiration: value}}
		if got := topic.IgnoredAttributes(); len(got) != want {
			t.Errorf("expiration %s: got notes %q, want %d", value, got, want)
		}
	}
}

func TestIdentityWithoutAWindowIsReported(t *testing.T) {
	for window, want := range map[string]int{"60000": 0, "": 1} {
		topic := Topic{Attributes: map[string]string{DedupBy: "KEYS", DedupWindow: window}}
		if got := topic.IgnoredAttributes(); len(got) != want {
			t.Errorf("window %q: got notes %q, want %d", window, got, want)
		}
	}
}
