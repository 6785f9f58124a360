package server

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestNoContentsWithoutTheMaskingRules(t *testing.T) {
	const secret = "CLASSIFIED"
	r := &infoRegistry{}
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{letters: map[string][]inspect.DeadLetter{
			"broker-a": {{Broker: "broker-a", Group: "billing", Topic: "orders", Keys: secret}}}})(o)
		o.Registry = r
	})
	c.broker.store(1000, 0, 0, []byte(secret), "UNIQ_KEY", "ID1", "KEYS", secret)
	c.trail.happenings = []trail.Event{{Kind: trail.KindRefusal, Topic: "orders", Detail: map[string]string{trail.DetailKeys: secret}}}
	if err := c.add(&Operation{"dump", "/topics/:topic/dump", getFile(dump), view, forTeams, masked.Metadata, asExport("a"), "A"}); err != nil {
		t.Fatal(err)
	}
	unreadable := registry.Of(1, registry.Object{Kind: masking.RegistryKind, Name: "orders", Spec: []byte(`{"keys":"maybe"}`)})
	for _, x := range []struct {
		name   string
		state  *registry.State
		status int // of an operation that shows keys or bodies
		shown  bool
	}{
		{"no rules", &registry.State{}, http.StatusOK, true},
		{"not loaded", new(registry.State).WithErr(errors.New("not loaded")), http.StatusServiceUnavailable, false},
		{"loaded", &registry.State{}, http.StatusOK, true},
		{"an unreadable rule", unreadable, http.StatusOK, false},
	} {
		r.state = *x.state
		for path, status := range map[string]int{"/messages/ID1/body": x.status, "/dead-letters/billing": x.status,
			"/happenings": http.StatusOK, "/topics/orders/dump": http.StatusOK} {
			if w := c.get(t, apiPrefix+path); w.Code != status || strings.Contains(w.Body.String(), secret) != x.shown {
				t.Errorf("%s, %s: got status %d: %s", x.name, path, w.Code, w.Body)
			}
		}
	}
}

func TestNodeWithoutTheRegistryAcceptsOnlyItsOwnSessions(t *testing.T) {
	r := &sealingRegistry{}
	a, b, _ := twoNodes(t, r)
	r.state = *r.state.WithErr(errors.New("not loaded"))
	if ann := signedIn(t, a, "ann"); sessionOf(a, ann).Name != "ann" || sessionOf(b, ann).Name != "" {
		t.Errorf("got %+v and %+v", sessionOf(a, ann), sessionOf(b, ann))
	}
}
