package service

// This file tells the name servers about a changed topic before the request that changed it is answered, because the client asks for
// the route next.

// OnTopicChange registers f to be called with the names of created, updated or deleted topics,
// before the call that changed them returns. It is used for registering with the name servers.
// Calls to f may be concurrent, so f must look up the current state. Call OnTopicChange before
// serving requests.
func (s *Admin) OnTopicChange(f func(names ...string)) { s.onTopic.Store(&f) }

// lockTopic serializes the changes to one topic. unlock returns when the name servers know the topic as the caller left it. It releases
// the lock first, so that an unresponsive name server does not block the next change.
func (s *Admin) lockTopic(name string) (unlock func()) {
	release := s.topicLocks.lock(name)
	before, existed := s.store.Catalog.Topic(name)
	return func() {
		after, exists := s.store.Catalog.Topic(name)
		unchanged := exists == existed && after.Topic.Equal(before.Topic)
		if unchanged {
			// Another caller may just have made the change that this one wanted.
			earlier, pending := s.announcing.Load(name)
			release()
			if pending {
				<-earlier.(chan struct{})
			}
			return
		}
		announced := make(chan struct{})
		s.announcing.Store(name, announced)
		release()
		s.announceTopics(name)
		close(announced)
		s.announcing.CompareAndDelete(name, announced)
	}
}

func (s *Admin) announceTopics(names ...string) {
	if notify := s.onTopic.Load(); notify != nil && len(names) > 0 {
		(*notify)(names...)
	}
}
