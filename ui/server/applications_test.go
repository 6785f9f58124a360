package server

import (
	"context"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type fixedApplications struct{ d *applications.Directory }

func (f fixedApplications) Directory() *applications.Directory              { return f.d }
func (f fixedApplications) Refresh(context.Context) *applications.Directory { return f.d }

func shopApplications() fixedApplications {
	return fixedApplications{applications.NewDirectory(true,
		&applications.Application{Name: "shop", Source: applications.ByGroups, Groups: []string{"billing"},
			Instances: []applications.Instance{{ID: "c1", Clients: []string{"c1"}}}},
		&applications.Application{Name: "web", Source: applications.ByProducer, Producers: []string{"checkout"}})}
}

func TestMapOfApplicationsReadsNoSample(t *testing.T) {
	f := &mappedTrail{sampledTrail: &sampledTrail{fakeTrail: &fakeTrail{}}, traffic: trail.Traffic{
		Sent:  []trail.ClientCount{{Topic: "orders", Group: "checkout", Count: 60}},
		Taken: []trail.ClientCount{{Topic: "orders", Group: "billing", Client: "c1", Count: 60}}}}
	c := newConsole(t, func(o *sources.Options) { o.ReadTrail, o.ApplicationSource = reading(f), shopApplications() })
	got := decode[api.TrafficMap](t, c.get(t, "/api/v1/map?level=applications"))
	if lines := got.Applications.Direct.Lines; got.Answer != trail.Found || len(lines) != 1 || lines[0].From != "web" ||
		lines[0].To != "shop" || len(f.samples) > 0 {
		t.Errorf("%+v after %d samples", got.Applications, len(f.samples))
	}
	sends := decode[api.ApplicationActivity](t, c.get(t, "/api/v1/applications/web/activity")).Sends
	if len(sends) != 1 || sends[0].Topic != "orders" || sends[0].Messages != 60 || len(sends[0].Readers) != 1 {
		t.Errorf("web sends %+v", sends)
	}
}

func TestMergingIntoAMistypedApplicationFails(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{})(o)
		o.Registry, o.ApplicationSource = &sealingRegistry{}, fixedApplications{applications.NewDirectory(true,
			&applications.Application{Name: "shop", Source: applications.ByGroups, Instances: []applications.Instance{{ID: "c1", Host: "a", Clients: []string{"c1"}}}},
			&applications.Application{Name: "web", Source: applications.ByGroups, Instances: []applications.Instance{{ID: "c2", Host: "b", Clients: []string{"c2"}}}})}
	})
	wantProblem(t, post(c, "/applications", `{"action":"merge","names":["web"],"to":"shpo"}`), 404, "shpo")
	if w := post(c, "/applications", `{"action":"merge","names":["web"],"to":"shop"}`); w.Code != 200 {
		t.Errorf("got %d: %s", w.Code, w.Body)
	}
}
