package txn

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/contrailmq/contrail/broker/state/entry"
)

var decisions = map[string]entry.TxnDecision{"commit": entry.TxnCommit, "rollback": entry.TxnRollback,
	"discard": entry.TxnDiscarded}

var sources = map[string]entry.TxnSource{"producer": entry.TxnByProducer, "check": entry.TxnByCheck,
	"last": entry.TxnByLastCheck, "admin": entry.TxnByAdmin}

// cmdArgs reads a scenario command's arguments. By default, half message n has position 1000*n and belongs to group g.
type cmdArgs struct {
	t *testing.T
	d *datadriven.TestData
}

func (w cmdArgs) number(key string, fallback int64) int64 {
	w.d.MaybeScanArgs(w.t, key, &fallback)
	return fallback
}

func (w cmdArgs) text(key, fallback string) string {
	w.d.MaybeScanArgs(w.t, key, &fallback)
	return fallback
}

// TestScenarios runs the commands in testdata/scenarios and compares their output.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		table := New()
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			return run(table, cmdArgs{t, d}) + "\n"
		})
	})
}

func run(table *Table, w cmdArgs) string {
	offset := w.number("n", 0)
	position, group := w.number("pos", 1000*offset), w.text("group", "g")
	decision, how := decisions[w.text("as", "commit")], sources[w.text("by", "producer")]
	switch w.d.Cmd {
	case "put":
		return formatError(table.Put(&Half{Offset: offset, Position: position, Size: 100, Group: group,
			StoredMillis: w.number("at", 0), ImmunityMillis: w.number("immunity", 0)}))
	case "end":
		return formatError(table.End(&entry.TxnEnd{Offset: offset, Position: position, AtMillis: w.number("at", 0),
			Decision: decision, How: how}))
	case "check":
		return formatError(table.Check(&entry.TxnCheck{Offset: offset, AtMillis: w.number("at", 0),
			Times: int32(w.number("times", 1)), Group: group}))
	case "can-end":
		_, duplicate, err := table.CanEnd(w.number("at", 0), 6000,
			&EndRequest{Offset: offset, Position: position, Group: group, Decision: decision, How: how})
		if duplicate {
			return "duplicate"
		}
		return formatError(err)
	case "due":
		return due(table, w)
	case "drop-schedule":
		table.DropSchedule()
		return "ok"
	case "restart": // simulate a restart of the replica
		b := table.Save()
		return formatError(table.Restore(b))
	case "state":
		return state(table)
	}
	return "unknown command"
}

func formatError(err error) string {
	switch e := err.(type) { //nolint:errorlint // a Rejection is never wrapped
	case nil:
		return "ok"
	case *Rejection:
		return fmt.Sprintf("%d %s", e.Code, e.Text)
	}
	return "error: " + err.Error()
}

func due(table *Table, w cmdArgs) string {
	s := DefaultSettings()
	s.ChecksMax = int32(w.number("max", int64(s.ChecksMax)))
	check, discard, next := table.Due(w.number("at", 0), s, int(w.number("limit", 10)))
	return fmt.Sprintf("check%s, discard%s, next %d", offsets(check), offsets(discard), next)
}

func offsets(halves []Half) string {
	var b strings.Builder
	for _, h := range halves {
		fmt.Fprintf(&b, " %d", h.Offset)
	}
	if b.Len() == 0 {
		return " nothing"
	}
	return b.String()
}

func state(table *Table) string {
	c := table.Counts()
	var b strings.Builder
	fmt.Fprintf(&b, "open %d of %d, committed %d, rolled back %d, discarded %d, checks %d", c.Open, c.Put, c.Committed,
		c.RolledBack, c.Parked, c.ChecksAsked)
	for _, h := range table.Open("", 10) {
		fmt.Fprintf(&b, "\noffset %d at position %d, group %s, stored %d, checks %d, last check %d", h.Offset, h.Position, h.Group,
			h.StoredMillis, h.Checks, h.LastCheckMillis)
	}
	for _, g := range table.Groups() {
		fmt.Fprintf(&b, "\n%s: %d open, oldest stored at %d", g.Group, g.Open, g.OldestStoredMillis)
	}
	return b.String()
}
