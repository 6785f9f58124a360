//go:build integration

package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/ui/api"
)

// Orders of the team alpha lead to bookings of the team omega, until the last ten.
func TestAFlowAcrossTeams(t *testing.T) {
	f := newTeamFixture(t)
	// The bodies would link the topics too, even while the keys are masked.
	f.administer("alpha", `/definitions/apply {"mode":"create","topics":[{"name":"alpha-paid","queues":1},{"name":"omega-booked","queues":1,"idFields":"off"}]}`)
	c, queue := f.consumers[len(f.consumers)-1], []string{"consumerGroup", "alpha-books", "topic", "alpha-paid", "queueId", "0"}
	c.join("bookkeeper", "alpha-books", "alpha-paid")
	var want []string
	for i := range 50 {
		name := strconv.Itoa(1000 + 7*i)
		c.send("shop", "alpha-paid", name, 0)
		c.do(wire.PullMessage, "", append(queue, "queueOffset", strconv.Itoa(i), "maxMsgNums", "1", "sysFlag", "4", "subscription", "*",
			"expressionType", "TAG")...)
		if i < 40 {
			c.send("shop", "omega-booked", name, 0)
		} else {
			want = append(want, "shop-key-"+name)
		}
	}
	c.do(wire.UpdateConsumerOffset, "", append(queue, "commitOffset", "50")...)

	const stopped = "/flows/stopped?topic=alpha-paid&next=omega-booked&group=alpha-books"
	var list api.StoppedKeys
	testenv.Eventually(t, "the usual time to pass", func() bool {
		list = call[api.StoppedKeys](f, "admin", stopped+"&reason=CONSUMED")
		return list.Matching >= len(want)
	})
	var got []string
	for _, k := range list.Keys {
		got = append(got, k.Key)
	}
	if !slices.Equal(got, want) || list.Row.Reached != 40 || len(list.Reasons) != 1 || list.Reasons[0].Reason != flows.Consumed {
		t.Errorf("got %q, want %q: %+v", got, want, list)
	}
	selection, _ := json.Marshal(list.Replay)
	preview := fmt.Sprintf(`/groups/alpha-books/replays/preview {"selection":%s}`, selection)
	if p := call[api.ReplayPreview](f, "admin", preview); p.Selected != 10 || p.Counts.Replayed != 10 {
		t.Errorf("the replay would have %+v", p)
	}
	if list.Rule == nil {
		t.Fatalf("no rule is offered for %+v", list.Row)
	}
	rule, _ := json.Marshal(list.Rule)
	call[any](f, "admin", fmt.Sprintf(`/alerting {"rules":[{"rule":%s}]}`, rule))
	if again := call[api.StoppedKeys](f, "admin", stopped); again.ExistingRule != list.Rule.Name {
		t.Errorf("the saved rule %s is not found: %+v", rule, again)
	}

	// Without the bookings' keys, every order would seem to have stopped.
	f.addUser("reader", "", "Topic:alpha-* All", "Group:alpha-* All")
	hidesBookings := func(user string) {
		for _, line := range []string{"/flows", "/flows?topic=alpha-paid"} {
			if status, text := f.request(user, line); status != http.StatusOK || strings.Contains(text, "omega-booked") {
				t.Errorf("%s as %s: %d %s", line, user, status, text)
			}
		}
		for _, line := range []string{stopped, preview} {
			if status, text := f.request(user, line); status != http.StatusForbidden && status != http.StatusNotFound {
				t.Errorf("%s as %s: %d %s", line, user, status, text)
			}
		}
	}
	const neverTaken = "/flows/stopped?topic=omega-booked&next=omega-orders&group=alpha-books"
	if status, text := f.request("admin", neverTaken); status != http.StatusUnprocessableEntity {
		t.Errorf("a step that no key has taken: %d %s", status, text)
	}
	if _, text := f.request("admin", "/flows?topic=alpha-paid"); !strings.Contains(text, "omega-booked") {
		t.Errorf("the step is missing: %s", text)
	}
	hidesBookings("alpha-user")
	hidesBookings("reader")
	call[any](f, "admin", `/topics/omega-booked/masking {"rule":{"keys":true}}`)
	hidesBookings("admin")
}

// A single node has no ID, so it cannot tell by the leader's ID that it has to watch for itself.
func TestASingleNodeWatchesItsFlows(t *testing.T) {
	f := newTeamFixture(t)
	f.administer("alpha", `/definitions/apply {"mode":"create","topics":[{"name":"alpha-paid","queues":1},{"name":"omega-booked","queues":1}]}`)
	c := f.consumers[len(f.consumers)-1]
	for i := range 50 {
		name := strconv.Itoa(1000 + 7*i)
		c.send("shop", "alpha-paid", name, 0)
		if name != "1315" {
			c.send("shop", "omega-booked", name, 0)
		}
	}
	testenv.Eventually(t, "the first look, a minute after the start", func() bool {
		return len(call[api.KeyJourney](f, "admin", "/keys/shop-key-1315").Unreached) > 0
	})
}
