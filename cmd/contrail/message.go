package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// consoleClient runs commands that use the HTTP API of a node's console.
type consoleClient struct {
	apiclient.Console
	output string
}

func (c *consoleClient) flags(cmd *cobra.Command) {
	connect.Console(cmd, &c.Server)
	cmd.PersistentFlags().BoolVar(&c.Unmask, "unmask", false, apiclient.UnmaskUsage)
	cmd.PersistentFlags().StringVar(&c.output, "output", "text", "output format: text or json")
	cmd.PersistentFlags().StringVar(&c.Language, "lang", os.Getenv("CONTRAIL_LANG"),
		"language of events and diagnoses: en or zh; defaults to CONTRAIL_LANG, then en")
}

// call sends a GET request. With --output json it prints the response unchanged. Otherwise it
// decodes the response into into and calls text to print it.
func (c *consoleClient) call(cmd *cobra.Command, path string, query url.Values, into any, text func(io.Writer)) error {
	if err := checkOutput(c.output); err != nil {
		return err
	}
	b, err := c.Get(cmd.Context(), path, query)
	c.warnOmitted(cmd)
	if err != nil {
		return err
	}
	return c.print(cmd, path, b, into, text)
}

// send is like call, for a POST request.
func (c *consoleClient) send(cmd *cobra.Command, path string, request, into any, text func(io.Writer)) error {
	if err := checkOutput(c.output); err != nil {
		return err
	}
	body, err := c.Post(cmd.Context(), path, request)
	if err != nil {
		return err
	}
	c.warnMigrating(cmd)
	return c.print(cmd, path, body, into, text)
}

// print prints a response as --output asks.
func (c *consoleClient) print(cmd *cobra.Command, path string, body []byte, into any, text func(io.Writer)) error {
	if c.output == "json" {
		_, err := cmd.OutOrStdout().Write(body)
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("cannot decode the response from %s: %w", path, err)
	}
	w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
	text(w)
	return w.Flush()
}

// exportFormat returns the format of an export that --format or --file asks for. It warns of the flags that only affect
// printed results.
func exportFormat(cmd *cobra.Command, format, file string) string {
	connect.NoEffect(cmd, "with --file or --format", "output", "limit", "details")
	return strings.ToLower(cmp.Or(format, strings.TrimPrefix(filepath.Ext(file), "."), "csv"))
}

// warnOmitted prints a warning if the last response covered only some of the brokers.
func (c *consoleClient) warnOmitted(cmd *cobra.Command) {
	c.warnMigrating(cmd)
	c.WarnOmitted(cmd.ErrOrStderr())
}

func messageCommand() *cobra.Command {
	var c consoleClient
	m := &cobra.Command{Use: "message", Short: "Search for messages and show what happened to them"}
	c.flags(m)
	m.AddCommand(c.showCommand(), c.searchCommand(), c.grepCommand())
	return m
}

func (c *consoleClient) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show what happened to a message, given its UNIQ_KEY or offset message ID", Args: argsFromUse,
		RunE: func(cmd *cobra.Command, args []string) error {
			var l api.MessageLife
			err := c.call(cmd, "/api/v1/messages/"+url.PathEscape(args[0]), nil, &l,
				func(w io.Writer) { printLifecycle(w, c.Locale(), &l) })
			if err == nil && c.output == "text" && len(l.Life.Messages) == 0 && l.Stored == nil {
				err = fmt.Errorf("message %s: %s", args[0],
					emptyResultText(l.Life.Answer, l.Life.Reason, "no message has this ID"))
			}
			return err
		},
	}
}

// emptyResultText explains an empty result. It returns none if the trail is known to hold no
// matches, and otherwise the reason why the trail cannot answer.
func emptyResultText(a trail.Answer, reason, none string) string {
	text := string(a)
	switch a {
	case trail.Nothing:
		return none
	case trail.Failed:
		text = "the query failed"
	case trail.NotRecorded:
		text = "the trail is incomplete"
	}
	return strings.TrimSuffix(text+": "+reason, ": ")
}

// writeRow writes one row of a table.
func writeRow(w io.Writer, cells ...string) { terminal.WriteRow(w, cells...) }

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
		writeRow(w, "message", m.ID, m.Topic, "queue "+strconv.Itoa(int(m.QueueID))+" offset "+
			strconv.FormatInt(m.QueueOffset, 10))
	}
	if l.Life.TraceID != "" {
		origin := "derived from the message's ID"
		if copies[0].TraceIn != "" {
			origin = "from the sender"
		}
		writeRow(w, "trace", l.Life.TraceID, origin, l.TraceURL)
	}
	for _, e := range verdict.Timeline(locale, copies, &l.Life) {
		writeRow(w, append([]string{terminal.FormatMicros(e.AtMicros)}, e.Cells...)...)
	}
	if len(l.Sends) > 1 {
		for _, s := range l.Sends {
			s.Localize(locale)
			writeRow(w, "send", s.OffsetID, s.Text)
		}
	}
	for i := range l.Verdicts {
		printVerdict(w, &l.Verdicts[i], len(l.Sends) > 1, locale)
	}
	if reason := l.Life.Coverage.PartialReason(); reason != "" {
		writeRow(w, "warning", reason)
	}
	writeRow(w, "recorded", fmt.Sprintf("%d of %s", l.Recorded, format.Plural(l.Expected, "step")))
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
	writeRow(w, "now", string(v.State), v.Group, ahead, text)
	if v.State == verdict.NotSubscribed {
		return
	}
	for _, e := range v.Evidence {
		e.Localize(l)
		at := ""
		if e.AtMicros > 0 {
			at = terminal.FormatMillis(e.AtMicros / 1000)
		}
		writeRow(w, "why", at, v.Group, e.Text)
	}
	for _, e := range v.Reports {
		e.Localize(l)
		if id := e.Values["errorId"]; id != "" && e.Code != "error-history" {
			e.Text += " [error " + id + "]"
		}
		writeRow(w, "handler", "", v.Group, e.Text)
	}
	for _, r := range v.Repeats {
		r.Localize(l)
		writeRow(w, "again", terminal.FormatMillis(r.AtMicros/1000), v.Group, r.Text)
	}
	if v.Next != "" {
		writeRow(w, "next", "", v.Group, v.Next)
	}
}

// searchFlags maps the flags of "message search" to API parameters.
var searchFlags = []struct{ flag, param, help string }{
	{"topic", "topic", "only messages in this topic"}, {"id", "id", "only the message with this UNIQ_KEY or offset message ID"}, {"key", "key", "only messages with this key or business ID"},
	{"field", "field", fieldUsage},
	{"trace", "trace", "only messages with this trace ID"}, {"tag", "tag", "only messages with this tag"},
	{"producer-group", "producerGroup", "only messages sent by this producer group"}, {"client", "client", "only messages sent or received by this client"},
	{"group", "group", "only messages delivered to this consumer group"}, {"limit", "limit", "maximum number of messages, up to 1000"},
	{"state", "state", "only messages in this state: " + strings.Join(trail.States, ", ")},
	{"error", "error", "only messages whose handler reported the error with this ID"},
	{"before", "before", "cursor for the next page, as printed by the previous search"},
}

func (c *consoleClient) searchCommand() *cobra.Command {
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
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			for param, v := range values {
				if *v != "" {
					q.Set(param, *v)
				}
			}
			if err := timeRange(q, from, to, time.Now()); err != nil {
				return err
			}
			var m trail.Matches
			err := c.call(cmd, "/api/v1/messages", q, &m, func(w io.Writer) { printMatches(w, &m) })
			if err == nil && c.output == "text" && len(m.Messages) == 0 { // like grep, fail if nothing matches
				err = fmt.Errorf("from %s to %s: %s%s", formatMicrosParam(q.Get("from")), formatMicrosParam(q.Get("to")),
					emptyResultText(m.Answer, m.Reason, "no message matches"), c.unknownNames(cmd.Context(), q))
			}
			searched := idmatch.Search{Value: q.Get("key")}
			searched.FromMicros, _ = strconv.ParseInt(q.Get("from"), 10, 64) // timeRange has set both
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
		fmt.Fprintln(w, oneLine(text))
	}
}

// unknownNames returns a hint if the topic or consumer group in q does not exist, which suggests a typo.
func (c *consoleClient) unknownNames(ctx context.Context, q url.Values) (text string) {
	for _, p := range []struct{ param, path, kind string }{
		{"topic", "/api/v1/topics/", "topic"}, {"group", "/api/v1/groups/", "consumer group"},
	} {
		if name := q.Get(p.param); name != "" && c.NotFound(ctx, p.path+url.PathEscape(name)) {
			text += fmt.Sprintf("; %s %q does not exist", p.kind, name)
		}
	}
	return text
}

func timeRange(q url.Values, from, to string, now time.Time) error {
	end := now
	var err error
	if to != "" {
		end, err = parse.Time(to, now)
		if err != nil {
			return fmt.Errorf("--to: %w", err)
		}
	}
	start := end.Add(-15 * time.Minute)
	if q.Has("key") || q.Has("id") || q.Has("trace") { // these match few messages, so search further back, as the console does
		start = end.Add(-24 * time.Hour)
	}
	if from != "" {
		start, err = parse.Time(from, now)
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	q.Set("from", strconv.FormatInt(start.UnixMicro(), 10))
	q.Set("to", strconv.FormatInt(end.UnixMicro(), 10))
	return nil
}

// formatMicrosParam formats a query parameter in Unix microseconds as local time.
func formatMicrosParam(micros string) string {
	n, _ := strconv.ParseInt(micros, 10, 64)
	return formatTime(n / 1000)
}

func printMatches(w io.Writer, m *trail.Matches) {
	for i := range m.Messages {
		x := &m.Messages[i]
		keys := strings.Join(x.Keys, " ")
		if x.MatchedField != "" {
			keys = strings.TrimSpace(keys + " (" + x.MatchedField + ")")
		}
		writeRow(w, terminal.FormatMillis(x.AppendedMicros/1000), x.Topic, x.Tag, keys, x.ID)
	}
	switch count := format.Plural(len(m.Messages), "message"); {
	case len(m.Messages) == 0: // the command's error explains an empty result
	case m.Answer == trail.Found:
		writeRow(w, "found", count, m.Reason)
	default:
		writeRow(w, "found", count, emptyResultText(m.Answer, m.Reason, ""))
	}
	if m.Next != "" {
		writeRow(w, "more", "--before "+m.Next)
	}
}
