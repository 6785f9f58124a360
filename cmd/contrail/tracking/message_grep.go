package tracking

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// grepFlags maps the flags of "message grep" to API parameters.
var grepFlags = []struct{ flag, param, help string }{
	{"where", "where", "CEL condition on body, text, properties, tag or keys"},
	{"lite", "lite", "in a topic of type LITE, search only this lite topic"},
	{"limit", "limit", "stop after this many matches, up to 1000 (default 100)"},
	{"max-bytes", "maxBytes", "stop after reading this much (default 10GiB)"},
	{"timeout", "timeout", "stop after this long, up to 1h (default 1m)"},
	{"next", "next", "continue a search that stopped, with the value that it printed"},
}

// progressInterval is how often a long search prints its progress.
const progressInterval = 5 * time.Second

func (c *messageClient) grepCommand() *cobra.Command {
	values := map[string]*string{}
	var from, to string
	var matchCase bool
	g := &cobra.Command{
		Use: "grep TOPIC [TEXT]", Short: "Search inside the bodies of a topic's messages, newest first", Args: cobra.RangeArgs(1, 2),
		Long: "Search inside the bodies of a topic's messages, newest first, for text, a condition or both. Matches go to " +
			"standard output, and what was and was not searched to standard error. The command fails if nothing matches.\n\n" +
			"Bodies are decompressed, and text is also found if JSON has escaped it, or in the encoding that log.bodyEncoding declares. " +
			"In a condition, body is the parsed JSON or " +
			"Protobuf, text is the body as a string, and keys is a list. Types matter: body.id == 42 does not match \"42\". The " +
			"output counts the messages that lack a field of the condition, which reveals a misspelled name. A condition is " +
			"much slower than a search for text, so also pass a text to narrow the search if you can.",
		Example: `  contrail message grep orders 13800138000 --from 24h --where 'body.state == "PAID"'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"text": args[1:]}
			for param, v := range values {
				if *v != "" {
					q.Set(param, *v)
				}
			}
			if q.Get("text") == "" && !q.Has("where") {
				return errors.New("pass the text to find, a condition with --where, or both")
			}
			if matchCase {
				q.Set("matchCase", "1")
			}
			if err := cmp.Or(cli.CheckOutput(c.Output), cli.SetRecentRange(q, from, to, time.Now())); err != nil {
				return err
			}
			return c.grep(cmd, args[0], q)
		},
	}
	for _, f := range grepFlags {
		values[f.param] = g.Flags().String(f.flag, "", f.help)
	}
	g.Flags().BoolVar(&matchCase, "match-case", false, "distinguish upper and lower case in TEXT")
	g.Flags().StringVar(&from, "from", "", "start of the time range, such as 24h or 2026-11-24T15:04:05Z (default 15 minutes before --to)")
	g.Flags().StringVar(&to, "to", "", "end of the time range (default now)")
	return g
}

// grep runs a search and prints its lines as they arrive. However it ends, it prints what was covered.
func (c *messageClient) grep(cmd *cobra.Command, topic string, q url.Values) error {
	out, log, printed := cmd.OutOrStdout(), cmd.ErrOrStderr(), time.Now()
	last, err := c.SearchBodies(cmd.Context(), topic, q, func(line *api.BodySearch) error {
		if c.Output == "json" {
			return json.NewEncoder(out).Encode(line)
		}
		for _, m := range line.Matches {
			terminal.WriteRow(out, terminal.FormatMillis(m.StoredAt), m.ID, m.Tag, strings.Join(m.Keys, " "),
				m.Excerpt.Before+m.Excerpt.Match+m.Excerpt.After)
		}
		if !line.Done && time.Since(printed) >= progressInterval {
			fmt.Fprintf(log, "searched %d of %d messages\n", line.Searched, line.Messages)
			printed = time.Now()
		}
		return nil
	})
	c.WarnMigrating(cmd)
	if last != nil && c.Output == "text" {
		printCoverage(log, last)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("the search was canceled")
	case err == nil && c.Output == "text" && last.Matched == 0:
		return errors.New("no match was found")
	}
	return err
}

func printCoverage(w io.Writer, s *api.BodySearch) {
	terminal.WriteRow(w, s.Text)
	terminal.WriteRow(w, "range", terminal.FormatTime(s.FromMicros/1000)+" to "+terminal.FormatTime(s.ToMicros/1000))
	for kind, list := range [][]api.SearchGap{s.Gaps, s.Notes} {
		for _, g := range list {
			if g.Example != "" {
				g.Text += " (" + g.Example + ")"
			}
			terminal.WriteRow(w, []string{"gap", "note"}[kind], g.Text)
		}
	}
	if s.Next != "" {
		terminal.WriteRow(w, "more", "--next "+s.Next)
	}
}
