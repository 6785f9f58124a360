package node

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// storedBetween implements server.Options.StoredBetween.
func (c consoleBroker) storedBetween(topic string, fromMillis, toMillis int64) (all []inspect.QueueSpan, err error) {
	for _, b := range c.brokers() {
		spans, err := b.svc.Inspect.StoredBetween(topic, fromMillis, toMillis)
		if err != nil {
			return nil, fmt.Errorf("cannot read the index of %s: %w", b.name, err)
		}
		all = append(all, spans...)
	}
	return all, nil
}
