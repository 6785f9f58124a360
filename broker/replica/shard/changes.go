package shard

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/base/changed"
)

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

// The internal settings on which the backlogs of consumer groups depend.
const (
	BroadcastersSetting = "broadcasting-groups" // the groups that have changed to broadcasting
	LastTagsSetting     = "last-tags"           // the tags that offline groups have subscribed to
)

// affectsBacklogs reports whether the body of a log entry changes one of those settings.
func affectsBacklogs(setting []byte) bool {
	return bytes.HasPrefix(setting, []byte(`{"name":"`+BroadcastersSetting+`"`)) ||
		bytes.HasPrefix(setting, []byte(`{"name":"`+LastTagsSetting+`"`))
}
