package manage

import (
	"errors"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

type group = catalog.Group

// MaxGroupName is RocketMQ's TopicValidator.GROUP_MAX_LENGTH. The broker still accepts longer names
// from older clients.
const MaxGroupName = 120

// IsReservedGroup reports whether name belongs to a system group or looks like a retry or dead-letter topic.
func IsReservedGroup(name string) bool {
	_, own := message.OwnerOf(name)
	return own || service.IsSystemGroup(name)
}

func (s *snapshot) groupKind() kind[group] {
	return kind[group]{
		name: KindGroup, Table: setting.Groups, limit: service.GroupsMax,
		checkName: checkGroupName, review: reviewGroup, note: setting.NoteChoices, guard: guardGroup, put: s.putGroup,
	}
}

func checkGroupName(name string) error {
	if IsReservedGroup(name) {
		return errors.New("the name is reserved")
	}
	if len(name) > MaxGroupName || service.CheckGroupName(name) != nil {
		return invalidName(name, MaxGroupName)
	}
	return nil
}

func reviewGroup(step *Step, _ Values, _ string, old, next *group) error {
	if err := setting.Groups.Check(old, next); err != nil {
		return err
	}
	warn(step, setting.Groups.Cautions(old, next)...)
	if old != nil && (old.ConsumeEnable && !next.ConsumeEnable || old.ConsumeBroadcastEnable && !next.ConsumeBroadcastEnable) {
		warn(step, setting.WarnClientsRejected)
	}
	return nil
}

func (s *snapshot) putGroup(in *inspect.BrokerGroup, _ string, old, next *group) error {
	g := *next
	if old != nil {
		g.Attributes = setting.AttributeChanges(old.Attributes, next.Attributes)
	}
	return s.client.PutGroupIn(in, &g)
}
