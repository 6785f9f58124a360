package service

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Creating a topic does not wait for the registration of other topics. The fake name servers respond only after they
// have been notified of all ten topics.
func TestTopicsAreCreatedConcurrently(t *testing.T) {
	const topics = 10
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	notified, release := make(chan string, topics), make(chan struct{})
	s.Admin.OnTopicChange(func(names ...string) {
		for _, name := range names {
			notified <- name
		}
		<-release
	})
	var all sync.WaitGroup
	for i := range topics {
		all.Go(func() {
			if err := s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders-"+strconv.Itoa(i), 4)); err != nil {
				t.Error(err)
			}
		})
	}
	for seen := range topics {
		select {
		case <-notified:
		case <-time.After(testenv.Timeout):
			t.Errorf("only %d of %d topics were created while the name servers were blocked", seen, topics)
			close(release)
			return
		}
	}
	close(release)
	all.Wait()
}

// Of two calls that create the same topic, the second finds it in the catalog, possibly before the name servers know it.
func TestARepeatedCreationNotifiesTheNameServers(t *testing.T) {
	creations := map[string]func(*Service){
		"lookup":  func(s *Service) { s.Admin.CreateOnLookup(t.Context(), "orders") },
		"request": func(s *Service) { _ = s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", 4)) },
	}
	for name, create := range creations {
		t.Run(name, func(t *testing.T) {
			s := open(t, vfs.NewMem(), "log")
			defer s.Close()
			s.store.Opts.CreateOnLookup = true
			create(s) // the name servers do not hear of this one
			var notified []string
			s.Admin.OnTopicChange(func(names ...string) { notified = append(notified, names...) })
			create(s)
			if !slices.Equal(notified, []string{"orders"}) {
				t.Errorf("the name servers were notified of %q", notified)
			}
		})
	}
}
