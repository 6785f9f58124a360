package site

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// maxChanges limits the lost changes that are named for each broker group.
const maxChanges = 1000

// noteChange records a lost change that an operator may have to repeat.
func (r *Remnant) noteChange(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(r.Changes) >= maxChanges && !r.Changes[text] {
		text = fmt.Sprintf("… and more than these %d in %s", maxChanges, r.Group)
	}
	r.Changes[text] = true
}

// noteCommand names the change that a command makes, unless it is about single messages or the broker makes it by itself.
func (r *Remnant) noteCommand(k entry.Kind, body []byte) (err error) {
	switch k {
	case entry.KindTopicPut:
		var t catalog.Topic
		err = json.Unmarshal(body, &t)
		r.noteChange("topic %s was created or changed", t.Name)
	case entry.KindGroupPut:
		var g catalog.Group
		err = json.Unmarshal(body, &g)
		r.noteChange("consumer group %s was created or changed", g.Name)
	case entry.KindTopicDelete:
		r.noteChange("topic %s was deleted", body)
	case entry.KindGroupDelete:
		r.noteChange("consumer group %s was deleted", body)
	case entry.KindOffsetReset:
		err = entry.DecodeOffsets(body, func(o *entry.Offset) error {
			r.noteChange("the offsets of group %s in topic %s were reset", o.Group, o.Topic)
			return nil
		})
	case entry.KindSetting:
		var s catalog.Setting
		err = json.Unmarshal(body, &s)
		switch {
		case s.Name == "access":
			r.noteChange("users or their permissions were changed")
		case s.Name == shard.MemberRequestSetting, s.Name == shard.MemberJoinedSetting,
			s.Name == service.BroadcastersSetting, s.Name == service.LastTagsSetting,
			s.Name == service.DeletedTopicsSetting, s.Name == service.NewTopicsSetting,
			s.Name == fork.KnownSetting, s.Name == fork.LeftoversSetting, strings.HasPrefix(s.Name, businessid.HistoryPrefix):
			// These are the broker's own records.
		default:
			r.noteChange("the cluster's setting %q was changed", s.Name)
		}
	case entry.KindRegistry:
		objects, whole := registry.ChangedBy(body)
		for _, o := range objects {
			if !strings.Contains(o.Kind, "session") && !strings.HasPrefix(o.Kind, "inferred ") {
				r.noteChange("%s %q was changed", o.Kind, o.Name)
			}
		}
		if !whole {
			r.noteChange("many rules or other objects were changed at once")
		}
	}
	return err
}
