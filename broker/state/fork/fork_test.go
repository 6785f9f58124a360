package fork

import (
	"testing"
	"time"
)

func TestAPointMattersWhileItsMessagesAreRetained(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Unix(1_800_000_000, 0)
	points := Decode(Encode([]Point{{Pos: 100, Micros: start.UnixMicro()}, {Pos: 900, Micros: start.Add(5 * day).UnixMicro()}}))
	for _, x := range []struct {
		after, keepFor time.Duration
		firstPos, want int64
	}{{400 * day, 0, 100, 100}, {time.Hour, 0, 5000, 100}, {10 * day, 0, 101, 900}, {10 * day, 30 * day, 5000, 100}, {10 * day, 0, 901, 0}} {
		if got, ok := Earliest(points, start.Add(x.after), x.firstPos, x.keepFor); got.Pos != x.want || ok != (x.want > 0) {
			t.Errorf("%+v: got %+v, %v", x, got, ok)
		}
	}
}

func TestKnownForgetsTheOldest(t *testing.T) {
	hash := func(p Point, id int) Known { return Hash([]Point{p}, Key{Group: "g", QueueID: int32(id)}, "client") }
	var more Known
	for id := range maxKnown {
		more = append(more, hash(Point{}, id)...)
	}
	all, dropped := hash(Point{}, -1).With(more)
	if dropped != 1 || all.Has(hash(Point{}, -1)) || !all.Has(hash(Point{}, 0)) || all.Has(hash(Point{Pos: 1}, 0)) {
		t.Errorf("%d of %d bytes dropped", dropped, len(all))
	}
}
