package derive

import (
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of Step.Detail that say what decided a transaction. They are stored in the trail.
const (
	byProducer  = "producer"
	byCheck     = "check"
	byLastCheck = "last check"
	byAdmin     = "admin"
)

const errNoProducer = "no producer of the group is connected"

var decisions = map[entry.TxnDecision]string{entry.TxnCommit: trail.StepCommit, entry.TxnRollback: trail.StepRollback,
	entry.TxnDiscarded: trail.StepDiscard}

var deciders = map[entry.TxnSource]string{entry.TxnByProducer: byProducer, entry.TxnByCheck: byCheck,
	entry.TxnByLastCheck: byLastCheck, entry.TxnByAdmin: byAdmin}

// ended derives a transaction's decision. The step identifies the half message by its log position.
func (d *Deriver) ended(e *entry.TxnEnd) error {
	d.step = trail.StoredStep{RecordedMicros: d.entryMicros, Step: trail.Step{
		Name: decisions[e.Decision], Client: e.Client, AtMicros: e.AtMillis * 1000, Status: statusOk,
		Source: sourceBroker, Detail: deciders[e.How],
		Position: d.record.Pos, Broker: d.o.Broker, Place: e.Position,
	}}
	if e.Decision == entry.TxnDiscarded {
		d.step.Status, d.step.Error = statusError, "undecided"
	}
	d.out.Step(&d.step)
	return nil
}

// checked derives a transaction check, in which the broker asks a producer for the transaction's state.
func (d *Deriver) checked(c *entry.TxnCheck) error {
	d.step = trail.StoredStep{RecordedMicros: d.entryMicros, Step: trail.Step{
		Name: trail.StepCheck, Group: c.Group, Client: c.Client, AtMicros: c.AtMillis * 1000,
		Attempt: attempt(int64(c.Times) - 1), Status: statusUnset,
		Source: sourceBroker, Position: d.record.Pos, Broker: d.o.Broker, Place: c.Position,
	}}
	if c.Client == "" {
		d.step.Status, d.step.Error = statusError, errNoProducer
	}
	d.out.Step(&d.step)
	return nil
}
