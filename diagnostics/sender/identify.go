package sender

import (
	"cmp"
	"maps"
	"slices"
)

// Evidence is what ties a producer to a consumer group.
type Evidence string

// Kinds of evidence, the strongest first.
const (
	ByTrace   Evidence = "trace"   // the send is part of the handler's trace
	ByClient  Evidence = "client"  // the producer has the consumer's client ID
	ByName    Evidence = "name"    // the producer group is named after the consumer group
	ByProcess Evidence = "process" // the producer runs in the consumer's process
	ByTiming  Evidence = "timing"  // nothing else can explain the send
)

// mostly is the share of the sends for which a sign must hold.
const mostly = 0.9

// A Result says which consumer group has made some sends.
type Result struct {
	// Sender has an empty Group unless exactly one explanation fits.
	Sender Reader
	// Evidence is the strongest that any candidate has, even if none is named. It is empty without candidates.
	Evidence Evidence
	// Candidates lists the groups that may be the sender, in order. It is empty if no consumer can be.
	Candidates []string
	// Readers lists the groups that had received the earlier messages before the sends, wherever they run. Holders lists those that
	// still had them.
	Readers, Holders []string
}

// A record counts the sends for which one reader shows each sign.
type record struct {
	Reader
	sends     int // that are compared
	counts    map[signs]int
	isPartial bool // it has received the earlier message of only some sends
	// isNearby reports whether one of its consumers runs in the process of one of the producers. With an outbox, any instance of a
	// service can send for the one that has consumed.
	isNearby bool
}

func (r *record) has(sign signs) bool {
	return r.counts[sign] > 0 && float64(r.counts[sign]) >= mostly*float64(r.sends)
}

// Identify returns the sender of some messages that all follow the same step. producers may be nil.
func Identify(sends []Send, producers Producers) (result Result) {
	all := recordsOf(sends, producers)
	complete := where(all, func(r *record) bool { return !r.isPartial })
	result.Readers, result.Holders = groupsOf(having(complete, received)), groupsOf(having(complete, held))
	candidates := narrow(possible(all))
	if len(candidates) == 0 {
		return result
	}
	result.Candidates = groupsOf(candidates)
	best := slices.MinFunc(candidates, func(a, b *record) int { return a.evidence().rank() - b.evidence().rank() })
	result.Evidence = best.evidence()
	if len(candidates) == 1 && !best.isPartial && best.isOnlyExplanation() {
		result.Sender = best.Reader
	}
	return result
}

// Contest withdraws the name if another group has as much evidence of sending the same messages after another step.
func (r *Result) Contest(rival *Result) {
	isOtherGroup := func(group string) bool { return group != r.Sender.Group }
	if slices.ContainsFunc(rival.Candidates, isOtherGroup) && len(rival.Holders) > 0 && rival.Evidence.rank() <= r.Evidence.rank() {
		r.Sender = Reader{}
	}
}

func (e Evidence) rank() int {
	return slices.Index([]Evidence{ByTrace, ByClient, ByName, ByProcess, ByTiming, ""}, e)
}

func recordsOf(sends []Send, producers Producers) []*record {
	records, offered, sending := map[Reader]*record{}, map[Reader]int{}, map[Client]bool{}
	for i := range sends {
		sending[sends[i].Producer.Client] = true
	}
	for i := range sends {
		found := map[Reader]signs{} // a message can be delivered more than once
		for k := range sends[i].Deliveries {
			d := &sends[i].Deliveries[k]
			if records[d.Reader] == nil {
				records[d.Reader] = &record{Reader: d.Reader, sends: len(sends), counts: map[signs]int{}}
			}
			found[d.Reader] |= signsOf(&sends[i], d, producers)
			for producer := range sending {
				records[d.Reader].isNearby = records[d.Reader].isNearby || SameProcess(producer, d.Consumer)
			}
		}
		for reader, all := range found {
			offered[reader]++
			for sign := received; sign < signsAfterLast; sign <<= 1 {
				if all&sign != 0 {
					records[reader].counts[sign]++
				}
			}
		}
	}
	// A group that subscribes to only some tags can send only some of the messages. It is judged by those, and never named.
	for reader, r := range records {
		if float64(offered[reader]) < mostly*float64(len(sends)) {
			r.sends, r.isPartial = offered[reader], true
		}
	}
	return slices.SortedFunc(maps.Values(records), func(a, b *record) int { return cmp.Or(cmp.Compare(a.Group, b.Group), a.Message-b.Message) })
}

// possible returns the readers that can have sent the messages, whether or not they had already acknowledged: a listener may hand
// its work to a pool or an outbox.
func possible(all []*record) []*record {
	all = where(all, func(r *record) bool {
		return r.has(received) && (r.has(hasSpan) || r.isNearby || r.has(notApart) || r.has(isNamed))
	})
	if complete := where(all, func(r *record) bool { return !r.isPartial }); len(complete) > 0 {
		return complete
	}
	return all
}

// narrow keeps the readers that are tied most closely to the producer.
func narrow(all []*record) []*record {
	for _, isCloser := range []func(*record) bool{
		func(r *record) bool { return r.has(hasSpan) },
		func(r *record) bool { return r.has(isClient) },
		func(r *record) bool { return r.isNearby || r.has(isNamed) && r.has(notApart) },
		func(r *record) bool { return r.has(isNamed) && r.has(hasOwnGroup) && r.has(notApart) },
	} {
		if closer := where(all, isCloser); len(closer) > 0 {
			all = closer
		}
	}
	// A group that has received several messages responds to one that it still holds, and of those to the one with the same trace.
	for _, sign := range []signs{held, sharesTrace} {
		all = where(all, func(r *record) bool {
			return r.has(sign) || !slices.ContainsFunc(having(all, sign), func(other *record) bool { return other.Group == r.Group })
		})
	}
	return all
}

func (r *record) evidence() Evidence {
	switch {
	case r.has(hasSpan):
		return ByTrace
	case r.has(isClient):
		return ByClient
	case r.has(isNamed) && (!r.isNearby || r.has(hasOwnGroup)):
		return ByName
	case r.isNearby || r.has(onHost) && r.has(sharesTrace):
		return ByProcess
	}
	return ByTiming
}

// isOnlyExplanation reports whether the sends need a consumer at all, given that no other one can have made them.
func (r *record) isOnlyExplanation() bool {
	evidence := r.evidence()
	if evidence == ByTrace {
		return true
	}
	// Later, the same process may be acting on a user's request or a timer instead.
	isResponse := r.has(held) || r.has(sharesTrace) && evidence != ByTiming
	if !isResponse || !r.has(notApart) {
		return false
	}
	switch {
	case r.has(isNamed) && (r.has(hasOwnGroup) || !r.has(originFits)):
		return true
	case evidence == ByClient:
		return !r.has(originFits)
	case evidence == ByTiming && r.has(deferred):
		return false
	}
	return !r.has(originMayFit)
}

func where(all []*record, keep func(*record) bool) []*record {
	return slices.DeleteFunc(slices.Clone(all), func(r *record) bool { return !keep(r) })
}

func having(all []*record, sign signs) []*record {
	return where(all, func(r *record) bool { return r.has(sign) })
}

func groupsOf(all []*record) (groups []string) {
	for _, r := range all {
		groups = append(groups, r.Group)
	}
	return slices.Compact(groups)
}
