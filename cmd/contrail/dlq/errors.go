package dlq

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// resendChunk is the number of dead letters that the API resends in one request.
const resendChunk = 100

func (w *client) errorsCommand() *cobra.Command {
	var console apiclient.Console
	var resend, from string
	var acknowledged bool
	c := &cobra.Command{
		Use: "errors GROUP", Short: "Group a consumer group's dead letters by the error that its handler reported", Args: cli.ArgsFromUse,
		Long: "Group a consumer group's dead letters by the error that its handler reported over OTLP. Those without one are " +
			"grouped by what else they have in common. With --acknowledged, it groups the messages that the group acknowledged despite an error instead.",
		Example: "  contrail dlq errors billing\n  contrail dlq errors billing --resend 5f0c1e9a7b3d2c48\n  contrail dlq errors billing --acknowledged --from 2h",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case acknowledged && cmd.Flags().Changed("resend"):
				return fmt.Errorf("--resend applies only to dead letters; deliver acknowledged messages again with contrail replay start")
			case acknowledged:
				return w.showAcknowledged(cmd, &console, args[0], from)
			case from != "":
				return fmt.Errorf("--from needs --acknowledged")
			}
			path, q := "/api/v1/dead-letters/"+url.PathEscape(args[0]), url.Values{}
			if cmd.Flags().Changed("resend") {
				if resend = strings.ToLower(strings.TrimSpace(resend)); resend == "" {
					return fmt.Errorf("--resend needs the ID of an error")
				}
				q.Set("error", resend)
			}
			var all api.LetterClusters
			body, err := console.Get(cmd.Context(), path+"/clusters", q)
			if err == nil {
				err = json.Unmarshal(body, &all)
			}
			switch {
			case err != nil:
				return err
			case resend == "":
				return w.showErrors(cmd.OutOrStdout(), args[0], &all)
			case len(all.Clusters) == 0:
				return fmt.Errorf("none of the newest %s of %s has the error %q", format.Plural(all.Read, "dead letter"), args[0], resend)
			}
			return w.resendCluster(cmd, &console, path, &all)
		},
	}
	c.Flags().StringVar(&resend, "resend", "", "resend the dead letters with the error of this ID, except those already resent")
	c.Flags().BoolVar(&acknowledged, "acknowledged", false, "group the messages that were acknowledged despite an error, instead of the dead letters")
	c.Flags().StringVar(&from, "from", "", "with --acknowledged, the start of the time range, such as 2h (default the whole trail)")
	c.Flags().BoolVar(&console.Unmask, "unmask", false, apiclient.UnmaskUsage)
	connect.Console(c, &console.Server)
	return connect.Rejects(connect.Rejects(c, "limit"), cli.BrokerGroupFlags...)
}

func (w *client) showErrors(out io.Writer, group string, all *api.LetterClusters) error {
	head := fmt.Sprintf("%s stored for %s%s", format.Plural(all.Total, "dead letter"), group, examined(all))
	if all.ErrorsReason != "" {
		head += "; " + all.ErrorsReason
	}
	return w.Show(out, all, head, func(t io.Writer) {
		terminal.WriteRow(t, "ERROR ID", "LETTERS", "RESENT", "FIRST", "LAST", "APPLICATIONS", "ERROR")
		for i := range all.Clusters {
			c := &all.Clusters[i]
			id, applications, text := "-", "-", "none reported. "+c.Text
			if c.RareErrors > 0 {
				text = c.Text
			} else if all.ErrorsFailed {
				text = "unknown. " + c.Text
			}
			if c.Error != nil {
				id, applications, text = c.Error.ID, strings.Join(c.Error.Applications, ", "), c.Text
			}
			terminal.WriteRow(t, id, strconv.Itoa(c.Letters), strconv.Itoa(c.Resent), terminal.FormatTime(c.First),
				terminal.FormatTime(c.Last), applications, text)
		}
	})
}

func examined(all *api.LetterClusters) string {
	if all.Read >= all.Total {
		return ""
	}
	return fmt.Sprintf("; only the newest %d were examined", all.Read)
}

func (w *client) resendCluster(cmd *cobra.Command, console *apiclient.Console, path string, all *api.LetterClusters) error {
	var letters []api.LetterRef
	for broker, offsets := range all.Clusters[0].Open {
		for _, offset := range slices.Backward(offsets) {
			letters = append(letters, api.LetterRef{Broker: broker, Offset: offset})
		}
	}
	outcomes, resent := []api.ResentLetter{}, 0
	for chunk := range slices.Chunk(letters, resendChunk) {
		var done api.ResentLetters
		body, err := console.Post(cmd.Context(), path+"/resend", api.ResendLetters{Letters: chunk})
		if err == nil {
			err = json.Unmarshal(body, &done)
		}
		if err != nil {
			return fmt.Errorf("after %d of %d dead letters: %w", len(outcomes), len(letters), err)
		}
		outcomes = append(outcomes, done.Outcomes...)
	}
	others := slices.DeleteFunc(slices.Clone(outcomes), func(l api.ResentLetter) bool { return l.Outcome == "resent" })
	resent = len(outcomes) - len(others)
	err := w.Show(cmd.OutOrStdout(), outcomes, fmt.Sprintf("%d of %d resent, and %d had been resent before%s", resent, len(letters),
		all.Clusters[0].Resent, examined(all)), func(t io.Writer) {
		for _, l := range others {
			terminal.WriteRow(t, l.Broker, strconv.FormatInt(l.Offset, 10), l.Outcome, l.Why)
		}
	})
	if err == nil && len(others) > 0 {
		err = fmt.Errorf("could not resend %s; repeat this command", format.Plural(len(others), "dead letter"))
	}
	return err
}
