package traffic

import (
	"testing"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMapOfApplications(t *testing.T) {
	l := shop()
	l.Traffic.Sent = append(l.Traffic.Sent, trail.ClientCount{Topic: "payments", Group: "importer", Count: 300})
	d := applications.NewDirectory(true,
		&applications.Application{Name: "web", Producers: []string{"checkout"}, Instances: []applications.Instance{{Clients: []string{"10.0.0.1@11#5"}}}},
		&applications.Application{Name: "pay", Groups: []string{"billing"}, Departed: []applications.Instance{{Clients: []string{"pay-1@77@0@x"}}}})
	all := DrawApplications(&l.Traffic, l.ToMicros, d, "")
	const direct = `application web > application pay: 200, 2 a second, 20 failed, recorded
producer importer > group mail: 75, 0.75 a second, 0 failed, apportioned
application pay > group mail: 25, 0.25 a second, 0 failed, apportioned
`
	if got := drawn(all.Direct); got != direct {
		t.Errorf("got:\n%swant:\n%s", got, direct)
	}
	if pay := all.Direct.Nodes[1]; pay.Name != "pay" || pay.Dead != 3 || pay.Clients != 1 {
		t.Errorf("the node of pay is %+v", pay)
	}
	const around = `application web > topic orders: 200, 2 a second, 50 failed, recorded
topic orders > application pay: 200, 2 a second, 20 failed, recorded
application pay > topic payments: 100, 1 a second, 0 failed, recorded
topic payments > group mail: 100, 1 a second, 0 failed, recorded
`
	if got := drawn(DrawApplications(&l.Traffic, l.ToMicros, d, "pay").Topics); got != around {
		t.Errorf("got:\n%swant:\n%s", got, around)
	}
}
