package service

import (
	"reflect"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
)

func TestRemainsHaveTheTagsOfEachGroup(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		ok(t, send(t, s, c, header("orders", "a", 0), "x"))
		for group, tags := range map[string]string{"g": "b||a", "all": "*"} {
			pullOnce(s, &PullRequest{Client: c, Group: group, Topic: "orders", MaxMessages: 1, SysFlag: PullSubscription, Subscription: tags})
		}
		got := s.Remains(&inspect.Removal{Readers: map[string][]string{"orders": {"g", "all"}}, Stored: s.StoredTopics()})
		if want := map[string]map[string]string{"orders": {"g": "a || b"}}; !reflect.DeepEqual(got.Tags, want) || got.Unreleased {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAGroupThatIsBeingRemovedDeliversNothing(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		ok(t, send(t, s, c, header("orders", "a", 0), "x"))
		for _, step := range []struct {
			retired, frozen bool
			want            int
		}{{false, true, 1}, {true, true, 0}, {true, false, 1}} { // the first is a switch of sites
			s.SetRetired(step.retired)
			if err := s.Shard().ChangeFreeze(t.Context(), shard.FreezeChange{Freeze: step.frozen}); err != nil {
				t.Fatal(err)
			}
			if r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: 1}); len(messages(t, r)) != step.want {
				t.Errorf("%+v: got the code %d", step, r.Code)
			}
		}
	})
}
