package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// storedBetween implements server.Options.StoredBetween.
func (c consoleBroker) storedBetween(topic string, fromMillis, toMillis int64) (all []inspect.QueueSpan, err error) {
	omitted := c.n.omittedGroups() // the caller knows of these, but not of a group that fails now
	for _, b := range c.brokers() {
		spans, err := readSpans.from(context.Background(), c.n, b, readArgs{Topic: topic, From: fromMillis, To: toMillis})
		if errors.Is(err, errOmitted) && slices.Contains(omitted, b.name) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the index of %s: %w", b.name, err)
		}
		all = append(all, spans...)
	}
	return all, nil
}
