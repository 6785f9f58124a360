package replays

import (
	"fmt"
	"io"

	"github.com/contrailmq/contrail/cmd/contrail/dlq"
	"github.com/contrailmq/contrail/ui/api"
)

const mixedErrorsWarning = "The selected messages have different errors, and some of those may be harmless. Choose one with --error ID."

// mixesErrors reports whether a replay selects the messages of several errors.
func mixesErrors(p *api.ReplayPreview) bool {
	return p.Errors != nil && len(p.Errors.Errors) > 1 && p.Request.Selection.Error == ""
}

// printReplayErrors lists the errors despite which the selected messages were acknowledged.
func printReplayErrors(w io.Writer, p *api.ReplayPreview) {
	if p.Errors == nil || p.Selected == 0 {
		return
	}
	if mixesErrors(p) {
		fmt.Fprintln(w, "Warning:", mixedErrorsWarning)
	}
	fmt.Fprintf(w, "%s\n\n", dlq.ReplayCaution)
	dlq.WriteErrorCounts(w, p.Errors)
}
