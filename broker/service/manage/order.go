package manage

import (
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/setting"
)

// orderRisks returns the risks of moving a topic's keys, from each of the broker groups that has it.
func orderRisks(b Brokers, all []inspect.BrokerGroup, having []string, topic string) (risks []inspect.OrderRisk, err error) {
	for _, name := range having {
		found, err := b.PreviewOrder(named(all, name), topic)
		if err != nil {
			return nil, err
		}
		for _, t := range found {
			risks = append(risks, t.OrderRisks...)
		}
	}
	return risks, nil
}

// guardTopic requires force for a change that could reorder keys, and for a file that would start to index bodies.
func (s *snapshot) guardTopic(step *Step, fromFile bool) error {
	if fromFile && step.changes("idFields", "off") {
		step.NeedsForce = true
		warn(step, setting.WarnIndexStarts)
	}
	evensOut := func(s SettingChange) bool { return s.Name == "permission" && len(s.olds()) > 1 }
	if !slices.Contains(step.Warnings, setting.WarnKeysMove) && slices.ContainsFunc(step.Settings, evensOut) {
		warn(step, setting.WarnKeysMove) // it can reopen a broker group that was closed to sends
	}
	if !slices.Contains(step.Warnings, setting.WarnKeysMove) {
		return nil
	}
	having := slices.Sorted(maps.Keys(s.topics.existing[step.Name]))
	risks, err := orderRisks(s.client, s.brokerGroups, having, step.Name)
	if len(risks) > 0 {
		step.NeedsForce, step.OrderedBacklog = true, inspect.OrderedBacklog(risks)
		step.Warnings[slices.Index(step.Warnings, setting.WarnKeysMove)] = setting.WarnOrderBreaks
	}
	return err
}

// guardGroup requires force for a file that would switch off a group's order. It may merely omit the setting.
func guardGroup(step *Step, fromFile bool) error {
	if step.changes("ordered", "true") {
		step.NeedsForce = step.NeedsForce || fromFile
		warn(step, setting.WarnOrderEnds)
	}
	return nil
}

// changes reports whether a setting changes from the given value in any broker group.
func (c *ResourceChange) changes(name, from string) bool {
	return slices.ContainsFunc(c.Settings, func(s SettingChange) bool { return s.Name == name && slices.Contains(s.olds(), from) })
}
