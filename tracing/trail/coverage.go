package trail

import (
	"math"
	"slices"
	"time"
)

// Sources of evidence other than SourceLog. SourceLog holds messages, settlements and the broker's steps.
const (
	SourceJournal = "notes" // the delivery journal: deliveries and events
	SourceState   = "state" // the broker's current topics, groups and offsets
	// SourceElsewhere stands for other brokers that may have served the same clients. It matters only to claims that something did not
	// happen, or happened only once.
	SourceElsewhere = "elsewhere"
)

// Codes of gaps.
const (
	GapUnchecked       = "unchecked"        // the query did not include this time or broker group
	GapFailed          = "trail-silent"     // the query failed
	GapShardDown       = "shard-down"       // a ClickHouse shard is unreachable, and its rows were left out
	GapOff             = "trail-off"        // no trail is kept
	GapLost            = "hole"             // records were lost before they were stored
	GapExpired         = "trail-expired"    // records are older than the trail's retention
	GapFull            = "trail-full"       // the trail in memory has dropped its oldest records to stay within its limit
	GapStart           = "trail-start"      // the trail starts later than the log or the journal
	GapStopped         = "trail-stopped"    // shipping has stopped
	GapBehind          = "not-yet"          // records have not been shipped yet
	GapUnrecorded      = "unrecorded"       // the log has a message that the trail does not
	GapLeaderChange    = "led-anew"         // a leader failed, and the end of its journal may be missing
	GapTruncated       = "truncated"        // the result reached its size limit
	GapRestricted      = "restricted"       // the user may not read every topic
	GapMasked          = "masked"           // the keys of some topics are hidden from the user
	GapHiddenGroups    = "hidden-groups"    // consumer groups that the user may not see read the topic
	GapOmitted         = "omitted"          // this node reaches no replica of the broker group
	GapMigrating       = "migrating"        // a migration was running, so a message may have been on an Apache broker
	GapBeforeMigration = "before-migration" // the time is before a migration, when the clients used Apache brokers
	GapSplit           = "both-sites"       // the old site may still have served clients after a forced promotion
	GapSiteUnreachable = "site-unreachable" // the standby site is unreachable, and may have been promoted
	GapRemoved         = "removed-early"    // the broker group was removed before its last records were stored
	GapOtherNodes      = "other-nodes"      // the trail is in the memory of one node of a cluster
	GapNoLeader        = "no-leader"        // the broker group has no leader that this node can reach
)

// A Gap is a part of a query's range for which evidence may be missing.
type Gap struct {
	Code       string `json:"code"`       // why evidence may be missing, such as hole or not-yet
	Broker     string `json:"broker"`     // empty for all broker groups
	Source     string `json:"source"`     // log, notes, state or elsewhere; empty for both log and notes
	FromMicros int64  `json:"fromMicros"` // start of the gap, in Unix microseconds
	ToMicros   int64  `json:"toMicros"`   // end of the gap, in Unix microseconds; 0 if it has not ended
	Reason     string `json:"reason"`     // details in English; may be empty
}

// Coverage describes the evidence behind a query result: it is complete for the time range and the broker groups,
// except in the gaps. The zero value covers nothing.
type Coverage struct {
	FromMicros int64    `json:"fromMicros"` // start of the range, in Unix microseconds
	ToMicros   int64    `json:"toMicros"`   // end of the range, in Unix microseconds
	Brokers    []string `json:"brokers"`    // broker groups covered; empty for all
	Gaps       []Gap    `json:"gaps"`       // parts of the range for which evidence may be missing
	Removals   Removals `json:"-"`          // all broker groups that were removed, whenever that happened
}

// Uncovered returns the coverage of a query that returned no usable records.
func Uncovered(code, reason string) Coverage {
	return Coverage{ToMicros: time.Now().UnixMicro(), Gaps: []Gap{{Code: code, Reason: reason}}}
}

// FailedLifecycle returns the result of a lifecycle query that failed.
func FailedLifecycle(reason string) Lifecycle {
	return Lifecycle{Answer: Failed, Reason: reason, Coverage: Uncovered(GapFailed, reason)}
}

// FailedMatches returns the result of a search that failed.
func FailedMatches(reason string) Matches {
	return Matches{Answer: Failed, Reason: reason, Messages: []Message{}, Histogram: []Bucket{},
		Coverage: Uncovered(GapFailed, reason)}
}

// Add appends the gaps that c does not have yet. Other Coverage values that were copied from c are not affected.
func (c *Coverage) Add(gaps ...Gap) {
	for _, g := range gaps {
		if !slices.Contains(c.Gaps, g) {
			c.Gaps = append(slices.Clip(c.Gaps), g)
		}
	}
}

// Values of Need.Lag.
const (
	// UsualLag is the longest time that a healthy cluster takes to ship a record. The trail never reaches the present
	// moment, so a statement about the present describes a moment at most this long ago.
	UsualLag = 10 * time.Second
	// AnyLag tolerates any shipping delay. It is safe when the caller already has a record from the
	// end of its range: each source is shipped in order, so all earlier records have arrived too.
	AnyLag time.Duration = math.MaxInt64
)

// A Need names the evidence that a claim depends on.
type Need struct {
	Broker     string // empty for all broker groups
	Source     string // empty for both the log and the journal
	FromMicros int64
	ToMicros   int64         // 0 for the end of the coverage
	Lag        time.Duration // how far shipping may be behind the end of the coverage
}

// A Proof shows that no evidence for a claim is missing, or names the gap that prevents the claim. Only
// [Coverage.Prove] creates a proof that holds; the zero value does not.
type Proof struct {
	holds bool
	gap   Gap
}

// Holds reports whether the claim may be made.
func (p Proof) Holds() bool { return p.holds }

// Gap returns the reason why the proof does not hold.
func (p Proof) Gap() Gap {
	if !p.holds && p.gap.Code == "" {
		return Gap{Code: GapUnchecked}
	}
	return p.gap
}

// And returns a proof that holds if both p and q do. Otherwise it returns the first of them that does not hold.
func (p Proof) And(q Proof) Proof {
	if p.holds {
		return q
	}
	return p
}

// Absence returns the Answer and the reason for a query that found no rows: Nothing if the proof holds, Failed if the
// query failed, and otherwise NotRecorded.
func (p Proof) Absence() (Answer, string) {
	switch g := p.Gap(); {
	case p.holds:
		return Nothing, ""
	case g.Code == GapFailed:
		return Failed, g.Reason
	default:
		return NotRecorded, g.Reason
	}
}

// Prove returns a proof that holds if c includes all the evidence in n. Otherwise the proof names the first gap.
func (c *Coverage) Prove(n Need) Proof {
	if gaps := c.Missing(n); len(gaps) > 0 {
		return Proof{gap: gaps[0]}
	}
	return Proof{holds: true}
}

// Complete checks that the trail has no gap anywhere in c, and that no other broker had a share of the traffic.
func (c *Coverage) Complete() Proof {
	return c.Prove(Need{FromMicros: c.FromMicros}).And(c.Prove(Need{Source: SourceElsewhere, FromMicros: c.FromMicros}))
}

// AllMessages is like Complete for claims that depend only on which messages were stored, and not on their deliveries.
func (c *Coverage) AllMessages() Proof {
	return c.Prove(Need{Source: SourceLog, FromMicros: c.FromMicros}).And(c.Prove(Need{Source: SourceElsewhere, FromMicros: c.FromMicros}))
}

// CurrentState checks that the state of a broker group, or of all if broker is empty, is up to date on this node.
func (c *Coverage) CurrentState(broker string) Proof {
	return c.Prove(Need{Broker: broker, Source: SourceState, FromMicros: c.FromMicros})
}

// Missing returns the gaps that affect n, except for shipping delays within n.Lag. It adds a GapUnchecked if c covers
// nothing, starts later than n, or does not include the broker group of n.
func (c *Coverage) Missing(n Need) (gaps []Gap) {
	for _, g := range c.Gaps {
		behind := g.Code == GapBehind || g.Code == GapStopped
		tolerated := behind && n.Lag > 0 && c.ToMicros-g.FromMicros <= n.Lag.Microseconds()
		if !tolerated && g.affects(n) {
			gaps = append(gaps, g)
		}
	}
	otherBroker := n.Broker != "" && len(c.Brokers) > 0 && !slices.Contains(c.Brokers, n.Broker)
	if c.ToMicros == 0 || n.FromMicros < c.FromMicros || otherBroker {
		gaps = append(gaps, Gap{Code: GapUnchecked})
	}
	return gaps
}

func (g *Gap) affects(n Need) bool {
	switch {
	case g.Broker != "" && n.Broker != "" && g.Broker != n.Broker:
		return false
	case (g.Source == SourceState) != (n.Source == SourceState), (g.Source == SourceElsewhere) != (n.Source == SourceElsewhere):
		return false
	case g.Source != "" && n.Source != "" && g.Source != n.Source:
		return false
	}
	return (g.ToMicros == 0 || g.ToMicros >= n.FromMicros) && (n.ToMicros == 0 || g.FromMicros <= n.ToMicros)
}
