package tracking

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// messageClient runs the subcommands of "message".
type messageClient struct{ cli.ConsoleClient }

// MessageCommand returns the "contrail message" command.
func MessageCommand() *cobra.Command {
	var c messageClient
	m := &cobra.Command{Use: "message", Short: "Search for messages and show what happened to them"}
	c.Flags(m)
	m.AddCommand(c.showCommand(), c.searchCommand(), c.grepCommand())
	return m
}

func (c *messageClient) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show what happened to a message, given its UNIQ_KEY or offset message ID", Args: cli.ArgsFromUse,
		Example: "  contrail message show 7F00000107D42A139A55000000010001",
		RunE: func(cmd *cobra.Command, args []string) error {
			var l api.MessageLife
			err := c.Call(cmd, "/api/v1/messages/"+url.PathEscape(args[0]), nil, &l,
				func(w io.Writer) { printLifecycle(w, c.Locale(), &l) })
			if err == nil && c.Output == "text" && len(l.Life.Messages) == 0 && l.Stored == nil {
				err = fmt.Errorf("message %s: %s", args[0],
					cli.EmptyResultText(l.Life.Answer, l.Life.Reason, "no message has this ID"))
			}
			return err
		},
	}
}

func printLifecycle(w io.Writer, locale catalog.Locale, l *api.MessageLife) {
	copies := l.Life.Messages
	if len(copies) == 0 && l.Stored != nil {
		copies = []trail.Message{*l.Stored}
	}
	if len(copies) == 0 {
		return
	}
	for i := range copies {
		m := &copies[i]
		terminal.WriteRow(w, "message", m.ID, m.Topic, "queue "+strconv.Itoa(int(m.QueueID))+" offset "+
			strconv.FormatInt(m.QueueOffset, 10))
	}
	if l.Life.TraceID != "" {
		origin := "derived from the message's ID"
		if copies[0].TraceIn != "" {
			origin = "from the sender"
		}
		terminal.WriteRow(w, "trace", l.Life.TraceID, origin, l.TraceURL)
	}
	for _, e := range verdict.Timeline(locale, copies, &l.Life) {
		terminal.WriteRow(w, append([]string{terminal.FormatMicros(e.AtMicros)}, e.Cells...)...)
	}
	if len(l.Sends) > 1 {
		for _, s := range l.Sends {
			s.Localize(locale)
			terminal.WriteRow(w, "send", s.OffsetID, s.Text)
		}
	}
	for i := range l.Verdicts {
		printVerdict(w, &l.Verdicts[i], len(l.Sends) > 1, locale)
	}
	if reason := l.Life.Coverage.PartialReason(); reason != "" {
		terminal.WriteRow(w, "warning", reason)
	}
	terminal.WriteRow(w, "recorded", fmt.Sprintf("%d of %s", l.Recorded, format.Plural(l.Expected, "step")))
}

func printVerdict(w io.Writer, v *verdict.Verdict, severalSends bool, l catalog.Locale) {
	v.Localize(l)
	ahead, text := "", v.Text
	if v.State == verdict.Waiting {
		ahead = fmt.Sprintf("%d ahead", v.Ahead)
	}
	if severalSends {
		text += fmt.Sprintf(" (send %d)", v.Send)
	}
	terminal.WriteRow(w, "now", string(v.State), v.Group, ahead, text)
	if v.State == verdict.NotSubscribed {
		return
	}
	for _, e := range v.Evidence {
		e.Localize(l)
		at := ""
		if e.AtMicros > 0 {
			at = terminal.FormatMillis(e.AtMicros / 1000)
		}
		terminal.WriteRow(w, "why", at, v.Group, e.Text)
	}
	for _, e := range v.Reports {
		e.Localize(l)
		if id := e.Values["errorId"]; id != "" && e.Code != "error-history" {
			e.Text += " [error " + id + "]"
		}
		terminal.WriteRow(w, "handler", "", v.Group, e.Text)
	}
	for _, r := range v.Repeats {
		r.Localize(l)
		terminal.WriteRow(w, "again", terminal.FormatMillis(r.AtMicros/1000), v.Group, r.Text)
	}
	if v.Next != "" {
		terminal.WriteRow(w, "next", "", v.Group, v.Next)
	}
}

// searchFlags maps the flags of "message search" to API parameters.
var searchFlags = []struct{ flag, param, help string }{
	{"topic", "topic", "only messages in this topic"}, {"id", "id", "only the message with this UNIQ_KEY or offset message ID"}, {"key", "key", "only messages with this key or business ID"},
	{"field", "field", cli.FieldUsage},
	{"trace", "trace", "only messages with this trace ID"}, {"tag", "tag", "only messages with this tag"},
	{"producer-group", "producerGroup", "only messages sent by this producer group"}, {"client", "client", "only messages sent or received by this client"},
	{"group", "group", "only messages delivered to this consumer group"}, {"limit", "limit", "maximum number of messages, up to 1000"},
	{"state", "state", "only messages in this state: " + strings.Join(trail.States, ", ")},
	{"error", "error", "only messages whose handler reported the error with this ID"},
	{"before", "before", "cursor for the next page, as printed by the previous search"},
}

func (c *messageClient) searchCommand() *cobra.Command {
	values := map[string]*string{}
	var from, to string
	s := &cobra.Command{
		Use: "search", Short: "Search for messages by topic, key, trace, tag, client or group, newest first",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return fmt.Errorf("pass %q with a flag: --key, --id, --topic, --tag or --trace", args[0])
		},
		Example: "  contrail message search --topic orders --key order-8841",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			for param, v := range values {
				if *v != "" {
					q.Set(param, *v)
				}
			}
			if state := q.Get("state"); state == trail.StateRetriedAfterError && !q.Has("group") {
				return fmt.Errorf("--state %s needs a consumer group; pass it with --group", state)
			}
			if err := cli.SetRecentRange(q, from, to, time.Now()); err != nil {
				return err
			}
			var m trail.Matches
			err := c.Call(cmd, "/api/v1/messages", q, &m, func(w io.Writer) { printMatches(w, &m) })
			if err == nil && c.Output == "text" && len(m.Messages) == 0 { // like grep, fail if nothing matches
				err = fmt.Errorf("from %s to %s: %s%s", formatMicrosParam(q.Get("from")), formatMicrosParam(q.Get("to")),
					cli.EmptyResultText(m.Answer, m.Reason, "no message matches"), c.unknownNames(cmd.Context(), q))
			}
			searched := idmatch.Search{Value: q.Get("key")}
			searched.FromMicros, _ = strconv.ParseInt(q.Get("from"), 10, 64) // cli.SetRecentRange has set both
			searched.ToMicros, _ = strconv.ParseInt(q.Get("to"), 10, 64)
			printUnindexed(cmd.ErrOrStderr(), c.Locale(), searched, m.Unindexed)
			return err
		},
	}
	for _, f := range searchFlags {
		values[f.param] = s.Flags().String(f.flag, "", f.help)
	}
	s.Flags().StringVar(&from, "from", "",
		"start of the time range, such as 2026-11-24T15:04:05Z (default 15 minutes before --to, or a day with --key, --id or --trace)")
	s.Flags().StringVar(&to, "to", "", "end of the time range (default now)")
	return s
}

// printUnindexed says where a value could not be searched as a business ID.
func printUnindexed(w io.Writer, locale catalog.Locale, searched idmatch.Search, ranges []trail.UnindexedRange) {
	for _, text := range idmatch.Describe(locale, searched, ranges) {
		fmt.Fprintln(w, cli.OneLine(text))
	}
}

// unknownNames returns a hint if the topic or consumer group in q does not exist, which suggests a typo.
func (c *messageClient) unknownNames(ctx context.Context, q url.Values) (text string) {
	for _, p := range []struct{ param, path, kind string }{
		{"topic", "/api/v1/topics/", "topic"}, {"group", "/api/v1/groups/", "consumer group"},
	} {
		if name := q.Get(p.param); name != "" && c.NotFound(ctx, p.path+url.PathEscape(name)) {
			text += fmt.Sprintf("; %s %q does not exist", p.kind, name)
		}
	}
	return text
}

// formatMicrosParam formats a query parameter in Unix microseconds as local time.
func formatMicrosParam(micros string) string {
	n, _ := strconv.ParseInt(micros, 10, 64)
	return terminal.FormatTime(n / 1000)
}

func printMatches(w io.Writer, m *trail.Matches) {
	for i := range m.Messages {
		x := &m.Messages[i]
		keys := strings.Join(x.Keys, " ")
		if x.MatchedField != "" {
			keys = strings.TrimSpace(keys + " (" + x.MatchedField + ")")
		}
		terminal.WriteRow(w, terminal.FormatMillis(x.AppendedMicros/1000), x.Topic, x.Tag, keys, x.ID)
	}
	switch count := format.Plural(len(m.Messages), "message"); {
	case len(m.Messages) == 0: // the command's error explains an empty result
	case m.Answer == trail.Found:
		terminal.WriteRow(w, "found", count, m.Reason)
	default:
		terminal.WriteRow(w, "found", count, cli.EmptyResultText(m.Answer, m.Reason, ""))
	}
	if m.Next != "" {
		terminal.WriteRow(w, "more", "--before "+m.Next)
	}
}
