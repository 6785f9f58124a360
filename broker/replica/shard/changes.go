package shard

import "github.com/contrailmq/contrail/broker/base/changed"

// Changes names the topics and consumer groups whose state has changed, so that a reader can keep derived data current
// without examining the others. Each set can have only one reader.
type Changes struct {
	Topics changed.Set // by their settings, or by the messages that they hold
	Groups changed.Set // by their settings, offsets or leases
}

// addAll records a change that may affect any topic and any consumer group.
func (c *Changes) addAll() {
	c.Topics.AddAll()
	c.Groups.AddAll()
}

// BroadcastersSetting lists the consumer groups that have changed to broadcasting. Their backlogs depend on it.
const BroadcastersSetting = "broadcasting-groups"
