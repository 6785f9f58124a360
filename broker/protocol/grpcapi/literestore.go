package grpcapi

import (
	"context"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service/lite"
)

// A node that restarts leads again within seconds, long before clients repeat their subscriptions to lite topics. So a
// node asks the others for them at a client's first receive. A telemetry stream would not do as the occasion: the Go
// client tells its settings on a new one only after minutes.

// listLite is an action of SyncLiteSubscription between nodes only. The status's message has the client's lite topics,
// with blanks between them. Older nodes refuse it.
const listLite pb.LiteSubscriptionAction = 100

// listedLite answers listLite.
func (s *Server) listedLite(c *client, group string) *pb.Status {
	var names []string
	for _, m := range s.o.Members() {
		if len(names) == 0 { // all members of a node hear the same, from when they start
			names = m.Service.Lite.Subscribed(group, c.id)
		}
	}
	return &pb.Status{Code: pb.Code_OK, Message: strings.Join(names, " ")}
}

// restoreLite begins to ask the other nodes what a client subscribes to, unless that was done. A receive that waits
// meanwhile is woken.
func (s *Server) restoreLite(c *client, of lite.Group, group string) {
	if of.Wildcard || !c.liteAsked.CompareAndSwap(false, true) {
		return
	}
	for _, at := range s.others() {
		go s.restoreLiteFrom(at, c, of, group)
	}
}

// restoreLiteFrom asks one node. Its failure needs no retry: a leader reaches a majority, and the client repeats its
// subscriptions within 30 s.
func (s *Server) restoreLiteFrom(at string, c *client, of lite.Group, group string) {
	p, err := s.peers.to(at, 0)
	if err != nil {
		return
	}
	defer p.release()
	ctx, cancel := context.WithTimeout(s.asClient(context.Background(), c, anyGroup), litePatience)
	defer cancel()
	a, err := p.SyncLiteSubscription(ctx, &pb.SyncLiteSubscriptionRequest{Action: listLite,
		Group: &pb.Resource{Name: group}, Topic: &pb.Resource{Name: of.Parent}})
	if err != nil || a.GetStatus().GetCode() != pb.Code_OK {
		return
	}
	names := strings.Fields(a.GetStatus().GetMessage())
	for _, m := range s.o.Members() {
		m.Service.Lite.Restore(of, group, c.id, names)
	}
}
