package trail

import "slices"

// BrokerGroupRemoved is the code with which a Removal is named as the cause of an outcome.
const BrokerGroupRemoved = "broker-group-removed"

// A Removal is a broker group that has left the cluster with all of its messages. The trail keeps their records.
type Removal struct {
	Broker        string
	RetiredMicros int64
	// AtMicros is 0 if release e2119eae removed the group. It is then also unknown whether the removal was forced, and whether
	// the trail has the end of the group's log.
	AtMicros int64
	Forced   bool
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
