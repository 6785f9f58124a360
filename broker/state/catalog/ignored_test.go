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
