package service

import (
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// withLateConsumer runs a test on a queue whose offsets 0 and 1 have expired, and whose offsets from 4 to 6 were stored after group g was
// created.
func withLateConsumer(t *testing.T, test func(*testing.T, *Service)) {
	withExpired(t, 2, func(t *testing.T, s *Service, _ *[]string) {
		time.Sleep(time.Second)
		g, err := s.Admin.EnsureGroup(t.Context(), "g")
		if err != nil {
			t.Fatal(err)
		}
		sendToOrders(t, s, 3)
		time.Sleep(time.Second)
		g.RetryMaxTimes, g.CreatedMillis = 3, time.Now().UnixMilli() // a change does not make the group younger
		if err := s.Admin.PutGroup(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		test(t, s)
	})
}

func TestPopStartsAtTheCreationOfItsGroup(t *testing.T) {
	withLateConsumer(t, func(t *testing.T, s *Service) {
		got := popSome(t, s, popRequest(core.NewClient(addr, "grpc"), 32, func(r *pop.Request) { r.FromEnd = true }))
		if want := []string{"parcel", "parcel", "parcel"}; !slices.Equal(bodiesOf(got), want) {
			t.Errorf("got %q, want %q", bodiesOf(got), want)
		}
	})
}

func TestPullStartsAtTheCreationOfItsGroup(t *testing.T) {
	for name, c := range map[string]struct {
		consumeType, fromWhere string
		chooses, want          int64 // its choice if it gets no offset, or -1 if it must get one
	}{
		"push":                      {consumesByPush, fromLastOffset, -1, 4},
		"push from the first":       {consumesByPush, "CONSUME_FROM_FIRST_OFFSET", 2, 2},
		"push from a time":          {consumesByPush, fromTimestamp, 7, 7},
		"lite pull":                 {consumesByPull, fromLastOffset, 7, 4},
		"lite pull from the first":  {consumesByPull, fromLastOffset, 2, 2}, // its heartbeat does not say so
		"lite pull that has sought": {consumesByPull, fromLastOffset, 5, 5},
		"no heartbeat":              {"", "", 7, 4},
	} {
		t.Run(name, func(t *testing.T) {
			withLateConsumer(t, func(t *testing.T, s *Service) {
				if registry := group.New(); c.consumeType != "" {
					s.store.SetMembership(registry)
					heartbeat(registry, group.ConsumerData{ConsumeType: c.consumeType, FromWhere: c.fromWhere})
				}
				at, err := s.Offsets.Query("g", "orders", 0, true)
				if (err != nil) != (c.chooses >= 0) {
					t.Fatalf("got offset %d and error %v", at, err)
				}
				if err != nil {
					at = c.chooses
				}
				if r := pullAs(s, "c", at); r.Code == core.CodePullRetryImmediately {
					at = r.NextBegin
				}
				if stored := offsetOf(t, s, "g"); at != c.want || stored != c.want {
					t.Errorf("the consumer starts at %d, and the group's offset is %d; want %d", at, stored, c.want)
				}
			})
		})
	}
}
