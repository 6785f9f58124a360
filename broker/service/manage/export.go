package manage

import (
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/service/setting"
)

// Definitions returns the settings of at least the named topics and consumer groups, or of all if there are no names. It
// omits descriptions, and settings with their default value unless withDefaults is set.
func (m Manager) Definitions(withDefaults bool, only ...string) (out Definitions, err error) {
	s, err := m.snapshot(only)
	if err != nil {
		return out, err
	}
	out.Topics, err = definitions[TopicDefinition](&s.topics, len(s.brokerGroups), withDefaults)
	if err == nil {
		out.Groups, err = definitions[GroupDefinition](&s.groups, len(s.brokerGroups), withDefaults)
	}
	return out, err
}

// definitions returns the definitions of k.existing, in a cluster with the given number of broker groups. Applying
// them to that cluster changes nothing.
func definitions[D Definition, C any](k *kind[C], brokerGroups int, withDefaults bool) (out []D, err error) {
	for _, name := range slices.Sorted(maps.Keys(k.existing)) {
		have := k.existing[name]
		values := Values{"name": name}
		if len(have) < brokerGroups {
			values["brokerGroups"] = strings.Join(slices.Sorted(maps.Keys(have)), ",")
		}
		var varies []string
		for _, s := range k.Settings {
			distinct, isUsed := map[string]bool{}, false
			for _, c := range have {
				values[s.Name] = s.Get(&c)
				distinct[values[s.Name]], isUsed = true, isUsed || k.Uses(&s, &c)
			}
			if len(distinct) > 1 {
				varies = append(varies, s.Name)
			}
			isOmitted := !withDefaults && !isQueueCount(s.Name) || s.Type == setting.Number && values[s.Name] == setting.Unlimited
			if len(distinct) > 1 || isOmitted && !isUsed {
				delete(values, s.Name)
			}
		}
		if values[readQueues] == values[queues] {
			delete(values, readQueues)
		}
		values["varies"] = strings.Join(varies, ",")
		d, err := From[D](values)
		if err != nil {
			return nil, err
		}
		out = append(out, d)
	}
	return out, nil
}
