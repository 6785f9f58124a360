package node

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

func TestTeamsSeeOnlyTheirMissingTopics(t *testing.T) {
	f := newTeamFixture(t)
	f.addUser("narrow-user", `"alpha"`, "Topic:omega-ordres Pub")
	for _, name := range []string{"alpha-ordres", "omega-ordres"} {
		f.node.missing.Tracker.Record(time.Now().Add(-missing.Grace), name, missing.Client{})
	}
	f.node.missing.Refresh()
	for _, c := range []struct {
		user, name        string
		sees, seesSimilar bool
	}{
		{"admin", "omega-ordres", true, true}, {"alpha-user", "alpha-ordres", true, true},
		{"alpha-user", "omega-ordres", false, false}, {"narrow-user", "omega-ordres", true, false},
	} {
		similar := strings.Replace(c.name, "ordres", "orders", 1)
		text := call[api.Explanation](f, c.user, "/explain?what="+url.QueryEscape(c.name)).Text
		if strings.Contains(text, "topic create") != c.sees || strings.Contains(text, similar) != c.seesSimilar {
			t.Errorf("%+v: explained as %s", c, text)
		}
		var found findings.Finding
		for _, k := range call[api.Findings](f, c.user, "/findings").Active {
			if k.Code == findings.TopicMissing && k.Topics[0] == c.name {
				found = k
			}
		}
		if (found.Code != "") != c.sees || strings.Contains(fmt.Sprint(found), similar) != c.seesSimilar {
			t.Errorf("%+v: found %+v", c, found)
		}
	}
}
