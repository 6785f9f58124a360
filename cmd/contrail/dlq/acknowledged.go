package dlq

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// ReplayCaution is the advice for anyone who is about to replay messages that were acknowledged despite an error.
const ReplayCaution = "A handler can log an error and still do its work, for example after a duplicate key, a call that it repeated, or a failed " +
	"side job. A replay would handle those messages twice. Check in the code and the data that the work was not done, and replay one error at a time."

// showAcknowledged prints the errors of the messages that a group has acknowledged since a time, which may be empty.
func (w *client) showAcknowledged(cmd *cobra.Command, console *apiclient.Console, group, from string) error {
	q := url.Values{}
	if from != "" {
		at, err := parse.Time(from, time.Now())
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		q.Set("from", at.UTC().Format(time.RFC3339))
	}
	var all api.RetriedErrors
	body, err := console.Get(cmd.Context(), "/api/v1/groups/"+url.PathEscape(group)+"/acknowledged-errors", q)
	if err == nil {
		err = json.Unmarshal(body, &all)
	}
	if err != nil {
		return err
	}
	return w.Show(cmd.OutOrStdout(), &all, acknowledgedHeadline(group, &all), func(t io.Writer) {
		WriteErrorCounts(t, &all)
		if len(all.Errors) > 0 {
			fmt.Fprintf(t, "\n%s\nTo preview a replay: contrail replay start %s --state acked-with-error --error ID --from TIME\n", ReplayCaution, group)
		}
	})
}

func acknowledgedHeadline(group string, all *api.RetriedErrors) string {
	switch n := len(all.Errors) + all.Omitted; {
	case n == 0 && all.Gap != nil:
		return fmt.Sprintf("whether %s acknowledged messages despite errors is unknown, because %s", group, all.Gap.Text)
	case !all.Recorded:
		return "no application has reported its errors over OTLP"
	case n > 0:
		return fmt.Sprintf("%s acknowledged messages despite %s", group, format.Plural(n, "reported error"))
	case all.Truncated:
		return fmt.Sprintf("no error was found so far for the messages that %s acknowledged, but the search is incomplete", group)
	}
	return fmt.Sprintf("no error was reported for the messages that %s acknowledged in this time range", group)
}

// WriteErrorCounts writes a table of errors with the number of messages that have each, and notes what it leaves out.
func WriteErrorCounts(w io.Writer, all *api.RetriedErrors) {
	if len(all.Errors) > 0 {
		terminal.WriteRow(w, "ERROR ID", "MESSAGES", "FIRST", "LAST", "APPLICATIONS", "ERROR")
	}
	for i := range all.Errors {
		e := &all.Errors[i]
		text := e.Error.Title
		if e.Error.Place != "" {
			text += " (" + e.Error.Place + ")"
		}
		terminal.WriteRow(w, e.Error.ID, strconv.Itoa(e.Messages), terminal.FormatTime(e.FirstMicros/1000), terminal.FormatTime(e.LastMicros/1000),
			strings.Join(e.Error.Applications, ", "), text)
	}
	if all.Omitted > 0 {
		fmt.Fprintf(w, "Not listed: %s.\n", format.Plural(all.Omitted, "rarer error"))
	}
	if all.Gap != nil && len(all.Errors) > 0 {
		fmt.Fprintf(w, "There may be more errors, because %s.\n", all.Gap.Text)
	}
	if all.Truncated && all.Examined == 0 {
		fmt.Fprintln(w, "The errors of these messages could not be read.")
	} else if all.Truncated {
		fmt.Fprintf(w, "Only the newest %d messages were examined, so there may be more errors.\n", all.Examined)
	}
}
