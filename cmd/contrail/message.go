package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// client asks a running node's API, as the page does.
type client struct {
	apiclient.Console
	output string
}

func (c *client) flags(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVar(&c.Server, "server", "http://127.0.0.1:8080", "a running node's console")
	cmd.PersistentFlags().StringVar(&c.output, "output", "text", "text or json")
	cmd.PersistentFlags().StringVar(&c.Language, "lang", os.Getenv("CONTRAIL_LANG"),
		"language of events and diagnoses: en or zh; defaults to CONTRAIL_LANG, then en")
}

// call prints an answer as it came, or as text.
func (c *client) call(cmd *cobra.Command, path string, query url.Values, into any, text func(io.Writer)) error {
	if c.output != "text" && c.output != "json" {
		return fmt.Errorf("--output %q; possible are text, json", c.output)
	}
	b, err := c.Get(cmd.Context(), path, query)
	c.warnOmitted(cmd)
	if err != nil {
		return err
	}
	if c.output == "json" {
		_, err = cmd.OutOrStdout().Write(b)
		return err
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("answer of %s: %w", path, err)
	}
	w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
	text(w)
	return w.Flush()
}

// warnOmitted says if the node that was asked sees only part of the cluster.
func (c *client) warnOmitted(cmd *cobra.Command) {
	if c.Omitted != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: this node holds no replica of %q, so the topics, backlog and dead "+
			"letters there are left out; name another node with --server\n", c.Omitted)
	}
}

func messageCommand() *cobra.Command {
	var c client
	m := &cobra.Command{Use: "message", Short: "Find messages and tell what happened to one, by a running node"}
	c.flags(m)
	m.AddCommand(c.showCommand(), c.searchCommand())
	return m
}

func (c *client) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "The life of one message, by UNIQ_KEY or offset message id", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error {
			var l api.MessageLife
			err := c.call(cmd, "/api/v1/messages/"+url.PathEscape(args[0]), nil, &l,
				func(w io.Writer) { printLife(w, c.Locale(), &l) })
			if err == nil && c.output == "text" && len(l.Life.Messages) == 0 && l.Stored == nil {
				err = fmt.Errorf("message %s: %s", args[0],
					noneOf(l.Life.Answer, l.Life.Reason, "no message has this ID"))
			}
			return err
		},
	}
}

// noneOf says why there is no message: there is none, or it cannot be known.
func noneOf(a trail.Answer, reason, none string) string {
	if a == trail.Nothing {
		return none
	}
	return strings.TrimSuffix(fmt.Sprintf("%s: %s", a, reason), ": ")
}

func clock(micros int64) string {
	if micros <= 0 {
		return "-"
	}
	return time.UnixMicro(micros).Format("2006-01-02 15:04:05.000000")
}

// line prints cells of one row.
func line(w io.Writer, cells ...string) { admin.Line(w, cells...) }

func printLife(w io.Writer, local catalog.Locale, l *api.MessageLife) {
	copies := l.Life.Messages
	if len(copies) == 0 && l.Stored != nil {
		copies = []trail.Message{*l.Stored}
	}
	if len(copies) == 0 {
		return
	}
	for i := range copies {
		m := &copies[i]
		line(w, "message", m.ID, m.Topic, "queue "+strconv.Itoa(int(m.QueueID))+" offset "+
			strconv.FormatInt(m.QueueOffset, 10))
	}
	if l.Life.TraceID != "" {
		origin := "derived from the message's ID"
		if copies[0].TraceIn != "" {
			origin = "from the sender"
		}
		line(w, "trace", l.Life.TraceID, origin, l.TraceURL)
	}
	for _, e := range verdict.Story(local, copies, &l.Life) {
		line(w, append([]string{clock(e.AtMicros)}, e.Cells...)...)
	}
	if len(l.Sends) > 1 {
		for _, s := range l.Sends {
			s.Localize(local)
			line(w, "send", s.OffsetID, s.Text)
		}
	}
	for i := range l.Verdicts {
		printVerdict(w, &l.Verdicts[i], len(l.Sends) > 1, local)
	}
	line(w, "recorded", fmt.Sprintf("%d of %d steps", l.Recorded, l.Expected))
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
	line(w, "now", string(v.State), v.Group, ahead, text)
	if v.State == verdict.NotSubscribed {
		return
	}
	for _, e := range v.Evidence {
		e.Localize(l)
		at := ""
		if e.AtMicros > 0 {
			at = clock(e.AtMicros)
		}
		line(w, "why", at, v.Group, e.Text)
	}
	for _, r := range v.Repeats {
		r.Localize(l)
		line(w, "again", clock(r.AtMicros), v.Group, r.Text)
	}
	if v.Next != "" {
		line(w, "next", "", v.Group, v.Next)
	}
}

// searchFlags are the API's parameters under the names of the command line.
var searchFlags = []struct{ flag, param, help string }{
	{"topic", "topic", "topic"}, {"id", "id", "message id of either kind"}, {"key", "key", "one of its keys"},
	{"trace", "trace", "trace ID"}, {"tag", "tag", "tag"},
	{"producer-group", "producerGroup", "producer group"}, {"client", "client", "client that sent it or got it"},
	{"group", "group", "consumer group that got it"}, {"limit", "limit", "at most so many, up to 1000"},
	{"before", "before", "cursor: where an earlier answer ended"},
}

func (c *client) searchCommand() *cobra.Command {
	values := map[string]*string{}
	var from, to string
	s := &cobra.Command{
		Use: "search", Short: "Messages by topic, key, trace, tag, client or group, newest first",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return fmt.Errorf("%q needs a flag that says what it is: --key, --id, --topic, --tag or --trace", args[0])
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
			if err == nil && c.output == "text" && len(m.Messages) == 0 { // as grep does: nothing found is no success
				err = fmt.Errorf("from %s to %s: %s%s", local(q.Get("from")), local(q.Get("to")),
					noneOf(m.Answer, m.Reason, "no message matches"), c.unknown(cmd.Context(), q))
			}
			return err
		},
	}
	for _, f := range searchFlags {
		values[f.param] = s.Flags().String(f.flag, "", f.help)
	}
	s.Flags().StringVar(&from, "from", "",
		"begin, like 2026-11-24T15:04:05Z; default 15 minutes before the end, a day with --key, --id or --trace")
	s.Flags().StringVar(&to, "to", "", "end; default now")
	return s
}

// unknown names the topic and the consumer group of a search if the node has none such: they may be misspelt.
func (c *client) unknown(ctx context.Context, q url.Values) (text string) {
	for _, p := range []struct{ param, path, kind string }{
		{"topic", "/api/v1/topics/", "topic"}, {"group", "/api/v1/groups/", "consumer group"},
	} {
		if name := q.Get(p.param); name != "" && c.Lacks(ctx, p.path+url.PathEscape(name)) {
			text += fmt.Sprintf("; the node knows no %s %q", p.kind, name)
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
	begin := end.Add(-15 * time.Minute)
	if q.Has("key") || q.Has("id") || q.Has("trace") { // as the page does: there are few of them
		begin = end.Add(-24 * time.Hour)
	}
	if from != "" {
		begin, err = parse.Time(from, now)
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	q.Set("from", strconv.FormatInt(begin.UnixMicro(), 10))
	q.Set("to", strconv.FormatInt(end.UnixMicro(), 10))
	return nil
}

// local is µs as a clock here.
func local(micros string) string {
	n, _ := strconv.ParseInt(micros, 10, 64)
	return clock(n)
}

func printMatches(w io.Writer, m *trail.Matches) {
	for i := range m.Messages {
		x := &m.Messages[i]
		line(w, clock(x.AppendedMicros), x.Topic, x.Tag, strings.Join(x.Keys, " "), x.ID)
	}
	line(w, string(m.Answer), fmt.Sprintf("%d messages", len(m.Messages)), m.Reason)
	if m.Next != "" {
		line(w, "more", "--before "+m.Next)
	}
}
