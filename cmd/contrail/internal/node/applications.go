package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/tracing/trail"
)

// startApplications keeps n.applications up to date.
func (n *node) startApplications(ctx context.Context) {
	survey := &clientSurvey{n: n, heardAt: time.Now().Add(reconnectTime), lists: map[replicaID]*clientsOfReplica{}}
	s := applications.Sources{Clients: survey.poll, GroupExists: n.hasGroup, Registry: &n.objects, Log: n.log,
		Stores: func() bool { return n.metaBroker().svc.Leads() && n.objects.TakesDeltas() }}
	if n.trail != nil {
		s.Trail = n.trail.Read(trail.Everything)
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer n.recoverDiagnosis()
		n.applications.Run(ctx, s)
	}()
	n.onStop(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done(): // a request to another node is still waiting for its response
		}
		return nil
	})
}

func (n *node) hasGroup(name string) bool {
	return slices.ContainsFunc(n.brokers.all(), func(b *broker) bool {
		_, ok := cmp.Or(b.copiedCatalog(), b.svc.Shard().Catalog()).Group(name)
		return ok
	})
}

// reconnectTime is how long clients may need to register again after a node has started or failed.
const reconnectTime = group.HeardMillis * time.Millisecond

// clientsOfReplica is the result of readChangedClients.
type clientsOfReplica struct {
	Fingerprint int64
	Clients     []inspect.Client // nil if the fingerprint is the requested one

	at time.Time // of the last response
}

// readChangedClients returns a replica's clients unless their fingerprint is readArgs.From.
var readChangedClients = newRead("changed-clients", func(_ context.Context, b *broker, a readArgs) (*clientsOfReplica, *service.Error) {
	list := &clientsOfReplica{}
	if server := b.remoting.Load(); server != nil {
		if list.Fingerprint = server.Clients().Fingerprint(); list.Fingerprint != a.From {
			list.Clients = b.svc.Inspect.Clients()
		}
	}
	return list, nil
})

// A clientSurvey follows the clients of all replicas, and transfers a list only when it has changed.
type clientSurvey struct {
	n       *node
	heardAt time.Time // when all clients have had the time to register
	lists   map[replicaID]*clientsOfReplica
	all     []inspect.Client
}

// poll implements applications.Sources.Clients. The clients of a silent node are kept until they can have moved to another.
func (s *clientSurvey) poll(ctx context.Context) applications.Clients {
	changed, complete := false, time.Now().After(s.heardAt)
	for id, list := range s.ask(ctx) {
		old := s.lists[id]
		if old != nil && list.Clients == nil && list.Fingerprint == old.Fingerprint {
			old.at = time.Now()
			continue
		}
		list.at, s.lists[id], changed = time.Now(), list, true
	}
	for id, list := range s.lists {
		switch silence := time.Since(list.at); {
		case silence > reconnectTime:
			delete(s.lists, id)
			changed = true
		case silence > applications.PollInterval:
			complete = false
		}
	}
	if changed {
		s.all = nil
		for _, list := range s.lists {
			s.all = append(s.all, list.Clients...)
		}
	}
	return applications.Clients{All: s.all, Changed: changed, Complete: complete}
}

// ask returns the responses of the replicas.
func (s *clientSurvey) ask(ctx context.Context) map[replicaID]*clientsOfReplica {
	var mu sync.Mutex
	var asking sync.WaitGroup
	responses := map[replicaID]*clientsOfReplica{}
	for _, b := range s.n.brokers.all() {
		for _, node := range append(s.n.readableReplicas(b), s.n.conf.Replication.ID) {
			id, known := replicaID{b.name, node}, readArgs{}
			if old := s.lists[id]; old != nil {
				known.From = old.Fingerprint
			}
			asking.Go(func() {
				list, err := readChangedClients.onNode(ctx, s.n, b, node, known)
				if errors.Is(err, errOmitted) && slices.Contains(s.n.readableReplicas(b), node) { // it may run an earlier release
					list = &clientsOfReplica{}
					list.Clients, err = readClients.onNode(ctx, s.n, b, node, readArgs{})
				}
				if err == nil {
					mu.Lock()
					defer mu.Unlock()
					responses[id] = list
				}
			})
		}
	}
	asking.Wait()
	return responses
}
