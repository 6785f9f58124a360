package manage

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

// ParseMetadata implements server.Definer. It also reads a broker's topics.json and subscriptionGroup.json, which have
// the same tables.
func (m Manager) ParseMetadata(file []byte) (out api.ParsedDefinitions, err error) {
	var source struct {
		Topics map[string]catalog.Topic `json:"topicConfigTable"`
		// Only the export of a whole cluster has a time. It adds up the queues of all brokers.
		ExportTime int64 `json:"exportTime"`
	}
	var groups map[string]catalog.Group
	if err = wire.Unmarshal(file, &source); err == nil {
		groups, err = admin.DecodeGroups(file)
	}
	if err != nil {
		return out, &admin.BrokerError{Code: service.CodeInvalidParameter, Text: fmt.Sprintf("invalid JSON: %v", err)}
	}
	if len(source.Topics)+len(groups) == 0 {
		return out, &admin.BrokerError{Code: service.CodeInvalidParameter,
			Text: "it has no entries in topicConfigTable or subscriptionGroupTable"}
	}
	if n := len(source.Topics) + len(groups); n > server.MaxBatchEntries {
		return out, &admin.BrokerError{Code: service.CodeInvalidParameter,
			Text: fmt.Sprintf("it has %d entries, and the limit is %d", n, server.MaxBatchEntries)}
	}
	s, err := m.snapshot()
	if err != nil {
		return out, err
	}
	s.topics.existing, s.groups.existing = map[string]map[string]catalog.Topic{}, map[string]map[string]group{}
	for name, t := range source.Topics {
		if s.isReservedTopic(name) || strings.HasPrefix(name, "RMQ_SYS_") {
			out.Skipped = append(out.Skipped, name)
			continue
		}
		t.ReadQueues = max(t.ReadQueues, t.WriteQueues) // as in "contrail import"
		s.topics.existing[name] = map[string]catalog.Topic{"": t}
		out.Ignored = append(out.Ignored, t.IgnoredAttributes()...)
	}
	for name, g := range groups {
		if admin.IsReservedGroup(name) {
			out.Skipped = append(out.Skipped, name)
			continue
		}
		s.groups.existing[name] = map[string]group{"": g}
	}
	slices.Sort(out.Skipped)
	slices.Sort(out.Ignored)
	out.Ignored = slices.Compact(out.Ignored)
	var topicErr, groupErr error
	out.Topics, topicErr = definitions[api.TopicDefinition](&s.topics, 1, true)
	out.Groups, groupErr = definitions[api.GroupDefinition](&s.groups, 1, true)
	out.QueuesAreTotals = source.ExportTime != 0 && len(out.Topics) > 0
	return out, errors.Join(topicErr, groupErr)
}
