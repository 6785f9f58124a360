package cached

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestSeries(t *testing.T) {
	var s Series
	for i := int64(0); i <= 2000; i++ {
		p, ok := s.Add(Counters{1000 + i*1000,
			inspect.Flow{MessagesIn: i * 10, MessagesOut: i * 5, BytesIn: i * 1000, BytesOut: i}, i})
		if ok != (i > 0) || ok &&
			(p.In != 10 || p.Out != 5 || p.BytesIn != 1000 || p.BytesOut != 1 || p.Lag != i || p.At != 1000+i*1000) {
			t.Fatalf("sample %d: %+v %v", i, p, ok)
		}
	}
	points := s.Points()
	if len(points) != maxPoints || points[len(points)-1].At != 1000+2000*1000 {
		t.Fatalf("%d points, the last at %d", len(points), points[len(points)-1].At)
	}
	for i := 1; i < len(points); i++ {
		if points[i].At-points[i-1].At != 5000 || points[i].In != 10 {
			t.Fatalf("%+v after %+v", points[i], points[i-1])
		}
	}
	if p, ok := s.Add(Counters{AtMillis: 5}); ok { // the clock was set back
		t.Errorf("%+v", p)
	}
	if p, ok := s.Add(Counters{AtMillis: 1005, Flow: inspect.Flow{MessagesIn: 3}}); !ok || p.In != 3 {
		t.Errorf("%+v", p)
	}
	// A counter that decreased gives a rate of 0.
	if p, _ := s.Add(Counters{AtMillis: 2005, Flow: inspect.Flow{MessagesIn: 1}}); p.In != 0 {
		t.Errorf("%+v", p)
	}
}
