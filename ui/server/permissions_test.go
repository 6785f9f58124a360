package server

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// deniedConsole has two users who may make changes: root may read all messages, and ann none.
func deniedConsole(t *testing.T, o *fakeOperator) *console {
	return newConsole(t, func(to *sources.Options) {
		withOperator(o)(to)
		to.People = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true, Mark: "1"}, "ann": {Name: "ann", MayChange: true, Mark: "1"}}}
	})
}

func basicAuth(name string) []string {
	return []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+name+name))}
}

func TestKeysRequireReadPermission(t *testing.T) {
	const secret = "CLASSIFIED"
	c := deniedConsole(t, &fakeOperator{letters: map[string][]inspect.DeadLetter{
		"broker-a": {{Broker: "broker-a", Group: "billing", Topic: "orders", Keys: secret, Tags: secret}}}})
	found := []trail.Message{{ID: "ID1", Topic: "orders", Keys: []string{secret}, Tag: secret}}
	c.trail.life = trail.Lifecycle{Answer: trail.Found, Messages: found}
	c.trail.search = func(trail.Query) (trail.Matches, error) {
		return trail.Matches{Answer: trail.Found, Messages: found}, nil
	}
	c.trail.happenings = []trail.Event{
		{Kind: trail.KindRefusal, Topic: "orders", Detail: map[string]string{trail.DetailKeys: secret}}}
	c.trail.refusals = c.trail.happenings
	for _, path := range []string{"/messages", "/messages?topic=orders", "/messages/ID1", "/overview",
		"/dead-letters/billing", "/dead-letters/billing/export?format=csv"} {
		for user, want := range map[string]bool{"root": true, "ann": false} {
			w := c.get(t, "/api/v1"+path, basicAuth(user)...)
			if got := strings.Contains(w.Body.String(), secret); got != want {
				t.Errorf("%s as %s: status %d, keys shown: %t, want %t", path, user, w.Code, got, want)
			}
		}
	}
}

func TestVerifyRequiresReadPermission(t *testing.T) {
	o := &fakeOperator{response: []byte(`{"consumeResult":"CR_SUCCESS"}`)}
	c := deniedConsole(t, o)
	const body = `{"consumerGroup":"billing","clientId":"c1","broker":"broker-a","topic":"orders"}`
	w := post(c, "/messages/ID1/verify", body, basicAuth("ann")...)
	if w.Code != http.StatusForbidden || len(o.calls) > 0 {
		t.Errorf("without the right: status %d, and the broker was sent %q", w.Code, o.calls)
	}
	if w := post(c, "/messages/ID1/verify", body, basicAuth("root")...); w.Code != http.StatusOK {
		t.Errorf("with the right: status %d: %s", w.Code, w.Body)
	}
}
