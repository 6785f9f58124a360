package rocketmq

import (
	"slices"
	"testing"
	"time"
)

func TestParseDelayLevels(t *testing.T) {
	if got, err := ParseDelayLevels("5s 2d"); err != nil || !slices.Equal(got, []time.Duration{5 * time.Second, 48 * time.Hour}) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, text := range []string{"", "5", "5ms"} {
		if _, err := ParseDelayLevels(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestDelayLevelsAreComparedByEffect(t *testing.T) {
	for other, same := range map[string]bool{"60s 24h": true, "1m 1d 1d": true, "1m 1d 2d": false, "1m": false, "2m 1d": false, "1m 1x": false} {
		got := DifferentSettings(map[string]string{"messageDelayLevel": "1m 1d"}, map[string]string{"messageDelayLevel": other})
		if (len(got) == 0) != same {
			t.Errorf("%q: differences %v", other, got)
		}
	}
}
