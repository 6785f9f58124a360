package server

import (
	"context"

	"github.com/contrailmq/contrail/ui/bodies"
)

// transform returns the function through which a request must pass each stored message before it matches, compares or
// decodes its contents. topic is the topic that the request reads, or "" if it may read several. The result is nil if
// the user sees those messages as they are stored. Only one goroutine at a time may call it.
func (s *messageStore) transform(ctx context.Context, topic string) bodies.Transform {
	return nil
}
