package trail

import "testing"

func TestStallOf(t *testing.T) {
	const at = 100_000_000
	for text, micros := range map[string]int64{
		"the broker stalled for 607ms: a slow disk, or too little CPU":   607_000,
		"the broker stalled for 1m1.5s: a slow disk, or too little CPU":  61_500_000,
		"the loop was held up for 780ms: a slow disk, or too little CPU": 780_000, // as the first release wrote it
		"the broker stalled": 0,
	} {
		s, ok := StallOf(&Event{AtMicros: at, Kind: KindStall, Text: text})
		if ok != (micros > 0) || ok && s != (Stall{at - micros, at}) {
			t.Errorf("%s: %+v %v", text, s, ok)
		}
	}
}
