package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// alarmHook is a webhook that counts what it is told, by state, rule and node.
type alarmHook struct{ told chan string }

func (h alarmHook) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var p struct {
		Alarms []struct {
			State, Rule string
			Labels      map[string]string
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&p)
	for _, a := range p.Alarms {
		h.told <- a.State + " " + a.Rule + " " + a.Labels["instance"]
	}
}

// await reads until something is told, and counts everything.
func (h alarmHook) await(t *testing.T, counts map[string]int, want string) {
	t.Helper()
	for late := time.After(time.Minute); counts[want] == 0; {
		select {
		case one := <-h.told:
			counts[one]++
		case <-late:
			t.Fatalf("nobody told %q within a minute, only %v", want, counts)
		}
	}
}

// copied says whether a node's page has the alarm as one that the webhook was told of.
func (n *Node) copied(t *testing.T, instance string) bool {
	t.Helper()
	answer, err := http.Get("http://" + n.Console + "/api/v1/alarms")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	var a struct {
		Firing []struct {
			Alarm struct{ Labels, Told map[string]string }
		}
	}
	if err := json.NewDecoder(answer.Body).Decode(&a); err != nil {
		t.Fatal(err)
	}
	for _, l := range a.Firing {
		if l.Alarm.Labels["instance"] == instance && l.Alarm.Told["hook"] == "firing" {
			return true
		}
	}
	return false
}

// Every node looks as if it told alarms, one does: when it is killed, the next one tells that, and nothing that was
// told before.
func TestAClusterTellsEachAlarmOnce(t *testing.T) {
	hook := alarmHook{make(chan string, 1000)}
	s := httptest.NewServer(hook)
	defer s.Close()
	extra := fmt.Sprintf("alerts: {receivers: [{name: hook, type: webhook, url: %q}], rules: {node-down: {hold: 0s}}}\n", s.URL)
	c, counts := StartCluster(t, ClusterOptions{Spare: 1, Extra: extra}), map[string]int{} // node 4 does not run
	hook.await(t, counts, "firing node-down node-4")
	for _, n := range c.Nodes[:3] {
		for end := time.Now().Add(time.Minute); !n.copied(t, "node-4"); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("node %d does not know of it", n.ID)
			}
		}
	}
	speaker := c.Leader(Groups[0])
	speaker.Kill()
	hook.await(t, counts, fmt.Sprint("firing node-down node-", speaker.ID))
	if n := counts["firing node-down node-4"]; n != 1 {
		t.Errorf("told %d times: %v", n, counts)
	}
}
