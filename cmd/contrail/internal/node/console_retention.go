package node

import (
	"github.com/contrailmq/contrail/broker/service/manage"
)

// DeletesAt implements server.Retention. It returns the earliest time at which any broker group
// deletes a message stored at storedMillis.
func (c consoleBroker) DeletesAt(topic string, storedMillis int64) (at int64) {
	for _, one := range readDeletesAt.fromAll(c.n, readArgs{Topic: topic, From: storedMillis}) {
		at = manage.Earlier(at, one)
	}
	return at
}
