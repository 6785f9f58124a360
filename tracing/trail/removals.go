package trail

import "slices"

// BrokerGroupRemoved is the code with which a Removal is named as the cause of an outcome.
const BrokerGroupRemoved = "broker-group-removed"

// A Removal is a broker group that has left the cluster with all of its messages. The trail keeps their records.
type Removal struct {
	Broker        string
	RetiredMicros int64
	// AtMicros is 0 if release 0.6.0 removed the group. It is then also unknown whether the removal was forced, and whether
	// the trail has the end of the group's log.
	AtMicros int64
	Forced   bool     // and not known to have discarded nothing
	Version  uint64   // of the topology from which it was removed
	Remains  *Remains // nil if the group could not be asked
}

// Remains is a copy of topology.Remains, the broker group's facts at its removal.
type Remains struct {
	Broadcasting []string
	Tags         map[string]map[string]string
	Unreleased   bool
	Topics       []string
}

// Reader returns how a consumer group read a topic at the removal. tags is empty if it did not filter by tags, or that is unknown.
func (r *Removal) Reader(group, topic string) (broadcasts bool, tags string) {
	if r.Remains == nil {
		return false, ""
	}
	return slices.Contains(r.Remains.Broadcasting, group), r.Remains.Tags[topic][group]
}

// MayHaveWithheld reports whether the removal may have discarded scheduled messages or open transactions for a topic.
func (r *Removal) MayHaveWithheld(topic string) bool {
	if r.Remains == nil {
		return !r.Orderly()
	}
	return r.Remains.Unreleased && (len(r.Remains.Topics) == 0 || slices.Contains(r.Remains.Topics, topic))
}

// Orderly reports whether the removal is known to have waited until the consumer groups had finished with the messages.
func (r *Removal) Orderly() bool { return r.AtMicros > 0 && !r.Forced }

// Cause describes the removal in the form in which outcomes name their causes. Its time is FromMicros.
func (r *Removal) Cause() Gap {
	return Gap{Code: BrokerGroupRemoved, Broker: r.Broker, FromMicros: r.AtMicros}
}

// Removals lists the broker groups that were removed.
type Removals []Removal

// Of returns the removal of a broker group, or nil.
func (all Removals) Of(broker string) *Removal {
	if i := slices.IndexFunc(all, func(r Removal) bool { return r.Broker == broker }); i >= 0 {
		return &all[i]
	}
	return nil
}
