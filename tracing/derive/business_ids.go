package derive

import (
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An IDIndex configures the index of business IDs. Its methods must return the same on every node, so that all replicas of
// the trail get the same rows.
type IDIndex interface {
	// Hasher returns nil while the cluster's key is unknown. Messages are then recorded as businessid.Unscanned.
	Hasher() *trail.IDHasher
	// RuleAt returns the rule that a topic had at a position of the broker group's log.
	RuleAt(topic string, position int64) *businessid.Rule
}

// businessIDs sets the IDs of the current row, which must already have its topics and keys.
func (d *Deriver) businessIDs(t *topic, v message.View) {
	m := &d.row.Message
	m.IDs = trail.IDSet{Fields: m.IDs.Fields[:0], Hashes: m.IDs.Hashes[:0]}
	d.row.SealedSum = 0
	if d.hasher == nil && d.o.IDs != nil {
		d.hasher = d.o.IDs.Hasher()
	}
	if d.hasher == nil {
		return
	}
	found := d.scanner.Scan(v, d.ruleFor(t))
	m.IDs.State, m.IDs.Irregular, m.IDs.Fingerprint = found.State, found.Irregular, d.hasher.Fingerprint()
	for _, id := range found.IDs {
		// The keys are stored in plain text, so a hash beside an equal key would reveal the value in other messages.
		if !slices.Contains(m.Keys, view(id.Value)) {
			m.IDs.Fields, m.IDs.Hashes = append(m.IDs.Fields, id.Field), append(m.IDs.Hashes, d.hasher.Hash(view(id.Value)))
		}
	}
	if len(m.IDs.Hashes) > 0 || found.State == businessid.Withheld {
		d.row.SealedSum = d.hasher.SealSum(m.BodySum)
	}
}

// ruleFor returns the rule of the topic to which the current message was sent. t is the topic that stores it.
func (d *Deriver) ruleFor(t *topic) *businessid.Rule {
	if t.isTrace {
		return businessid.Off
	}
	if sentTo := d.row.SentTo(); sentTo != t.name {
		if sentTo == "" {
			return businessid.Off
		}
		return d.o.IDs.RuleAt(sentTo, d.record.Pos)
	}
	if t.rule == nil || t.rulePosition != d.record.Pos {
		t.rule, t.rulePosition = d.o.IDs.RuleAt(t.name, d.record.Pos), d.record.Pos
	}
	return t.rule
}
