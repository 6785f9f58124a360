package service

import (
	"context"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

type actorKey struct{}

// WithActor returns a context that carries the name of the user requesting a change. The name is
// recorded in the change's events.
func WithActor(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, actorKey{}, name)
}

// actorOf returns the name that was given to WithActor, or "".
func actorOf(ctx context.Context) string {
	name, _ := ctx.Value(actorKey{}).(string)
	return name
}

// changed records an event about a topic or a consumer group.
func (s *Admin) changed(ctx context.Context, code, topic, group string, fields ...any) {
	s.store.Event(journal.NewEvent(code, append(fields, "by", actorOf(ctx))...).About(topic, group))
}

// Record records an event about a request that the protocol layer handled.
func (s *Service) Record(e journal.Event) { s.store.Event(e) }
