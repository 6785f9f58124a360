package call

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// RestoreIDs completes the IDs of messages for a search in the field that the user has named. The trail omits an ID that equals a key
// of its message, so RestoreIDs reads each message that has the value as a key from the log, and adds the ID if the field has the value
// too. It returns the number of such messages that the log no longer has. See IDReader.Value for their locations.
func (c *Call) RestoreIDs(ctx context.Context, messages []trail.Message, value, name string) (expired int, err error) {
	if name == "" || name == trail.AnyField || !c.IndexesIDs() {
		return 0, nil
	}
	l, hides := c.NewLabeler(0), c.TrailScope.HidesID
	for i := range messages {
		m := &messages[i]
		topic := cmp.Or(m.SentTo(), m.UserTopic())
		if !slices.Contains(m.Keys, value) || !masked.CanRead(ctx, topic) {
			continue
		}
		stored, err := l.read(ctx, m)
		k := slices.IndexFunc(stored, func(v message.View) bool { return isCopyOf(v, topic, m) })
		if k < 0 && err != nil {
			return expired, err
		}
		if k < 0 {
			expired++
			continue
		}
		rules := []*businessid.Rule{l.ruleOf(topic)}
		if !rules[0].IsOff() { // the message may be older than the topic's rule
			rules = append(rules, businessid.Auto)
		}
		for _, rule := range rules {
			found := l.scan(stored[k], rule)
			for _, id := range found.IDs {
				matches := string(id.Value) == value && len(idmatch.Named(name, []string{id.Field})) > 0
				if matches && (hides == nil || !hides(topic, id.Field, found.Irregular)) {
					m.IDs.Fields = append(slices.Clip(m.IDs.Fields), id.Field)
					m.IDs.Hashes = append(slices.Clip(m.IDs.Hashes), l.hasher.Hash(value))
				}
			}
		}
	}
	return expired, nil
}
