package history

import (
	"errors"
	"strings"

	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/messages"
)

var stoppedColumns = []string{"key", "reason", "id", "storedAt", "consumer"}

type stoppedExport struct {
	messages.LinkQuery
	tableFormat
}

// ExportStoppedKeys responds with a file of the keys that have not reached a step.
func ExportStoppedKeys(c *call.Call, in *stoppedExport, file *call.Download) error {
	found, err := messages.FindStopped(c, &in.LinkQuery, call.StreamTimeout)
	if err != nil {
		return err
	}
	table, err := in.startTable(file, "stopped-keys", stoppedColumns)
	for i := 0; err == nil && i < len(found.Matching); i++ {
		s := &found.Matching[i]
		if err = found.ReadValue(s); err == nil {
			err = table.row(s, s.Key, s.Reason, s.ID, call.TimeOf(s.StoredMicros/1000), s.Consumer)
		}
	}
	var notes []string
	for _, note := range found.Notes() {
		notes = append(notes, note.Text)
	}
	return errors.Join(err, table.end(strings.Join(notes, " ")))
}
