package clusters

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/site"
)

// lostRowsPerFlush limits the rows that are buffered to align a table.
const lostRowsPerFlush = 1000

func (a *siteClient) lostCommand() *cobra.Command {
	var epoch uint64
	var resend bool
	var topics []string
	c := a.command("lost", "List or resend the messages that never reached a promoted site",
		"The old site must be running again. The list may include its last sends, whose producers got no response. A resent "+
			"message keeps its ID, queue and due time, and follows the newer messages of its queue. One that the primary "+
			"still retains is not sent again, so the command can be repeated, but do not run two at once. An undecided "+
			"transaction is resent as a half message, for its producer group to decide. JSON output has one message to a line. "+
			"The exit code is 1 if the list may be incomplete or a message was rejected.",
		func(cmd *cobra.Command, s *site.Survey, _ []string) error {
			loss, err := s.Loss(epoch)
			if err != nil {
				return err
			}
			r, err := s.Resender()
			if err != nil {
				return err
			}
			defer r.Close()
			w, total, states := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 3, ' ', 0), 0, map[string]int{}
			err = loss.Each(cmd.Context(), func(m *site.LostMessage) error {
				if len(topics) > 0 && !slices.Contains(topics, m.Topic) {
					return nil
				}
				if err := r.Handle(m, resend); err != nil || m.State == site.StateInherited {
					return err
				}
				states[m.State]++
				total++
				if a.output == "json" {
					return json.NewEncoder(cmd.OutOrStdout()).Encode(m)
				}
				if total == 1 {
					fmt.Fprintln(w, "STORED\tTOPIC\tQUEUE\tID\tKEYS\tKIND\tAT THE PRIMARY")
				}
				fmt.Fprintf(w, "%s\t%s\t%s/%d\t%s\t%q\t%s\t%s %s\n", site.Time(m.StoredAt), m.Topic, m.Group, m.Queue, m.ID, m.Keys,
					m.Kind, m.State, m.Error)
				if total%lostRowsPerFlush == 0 {
					return w.Flush()
				}
				return nil
			})
			w.Flush()
			if err != nil {
				return err
			}
			return summarizeLoss(cmd.ErrOrStderr(), loss, total, states)
		})
	c.Example = "  contrail site lost\n  contrail site lost --topic orders --resend"
	c.Flags().Uint64Var(&epoch, "promotion", 0, "number of the promotion, from status (default: the latest forced one)")
	c.Flags().StringSliceVar(&topics, "topic", nil, "only the messages of these topics")
	c.Flags().BoolVar(&resend, "resend", false, "send the missing messages to the primary")
	return c
}

func summarizeLoss(w io.Writer, loss *site.Loss, total int, states map[string]int) error {
	counts := func(m map[string]int) (text string) {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			text += fmt.Sprintf("\n  %s: %d", name, m[name])
		}
		return text
	}
	fmt.Fprintf(w, "Found %s that had not reached site %s when it was promoted at %s.%s\n", format.Plural(total, "message"),
		loss.Promotion.Site, site.Time(loss.Promotion.At), counts(states))
	if len(loss.Changes) > 0 {
		fmt.Fprintf(w, "These changes are lost too, and are not repeated:\n  %s\n", strings.Join(slices.Sorted(maps.Keys(loss.Changes)), "\n  "))
	}
	if states[site.StateMissing] > 0 {
		fmt.Fprintln(w, "Add --resend to send the missing messages to the primary.")
	}
	if len(loss.Gaps) > 0 {
		return fmt.Errorf("the list may be incomplete:\n  %s", strings.Join(loss.Gaps, "\n  "))
	}
	if n := states[site.StateFailed]; n > 0 {
		return fmt.Errorf("could not resend %s; fix the cause and repeat this command", format.Plural(n, "message"))
	}
	return nil
}
