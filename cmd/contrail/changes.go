package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/ui/api"
)

// changesAsk is what the changes command wants to know or to tell.
type changesAsk struct {
	client
	topic, group, at string
	last             time.Duration
	limit            int
}

func changesCommand() *cobra.Command {
	a := changesAsk{last: time.Hour}
	c := &cobra.Command{
		Use: "changes", Short: "What changed: members, versions, subscriptions, offsets, topics, leaders, settings, deploys",
		Long: "What changed, newest first, and since when messages flow differently. What stands next to such a moment need not be its cause.",
		Args: asUsed,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.list(cmd) },
	}
	a.flags(c)
	c.PersistentFlags().StringVar(&a.topic, "topic", "", "about this topic")
	c.PersistentFlags().StringVar(&a.group, "group", "", "about this consumer group")
	c.Flags().Var((*parse.DurationFlag)(&a.last), "last", "how far back")
	c.Flags().IntVar(&a.limit, "limit", 50, "how many to list, up to 1000")
	add := &cobra.Command{
		Use: "add TEXT", Short: "Tell of a deploy, or of anything else that may change how messages flow", Args: asUsed,
		Example: "  contrail changes add 'billing 5.3.1' --group billing",
		RunE:    func(cmd *cobra.Command, args []string) error { return a.add(cmd, args[0]) },
	}
	add.Flags().StringVar(&a.at, "at", "", "when it was, as 2026-11-24T02:14:03Z (default now)")
	c.AddCommand(add)
	return c
}

func (a *changesAsk) list(cmd *cobra.Command) error {
	if a.last <= 0 {
		return fmt.Errorf("--last %s; a time such as 90m or 24h is possible", a.last)
	}
	q := url.Values{"limit": {strconv.Itoa(a.limit)}}
	q.Set("from", strconv.FormatInt(time.Now().Add(-a.last).UnixMicro(), 10))
	if a.topic != "" {
		q.Set("topic", a.topic)
	}
	if a.group != "" {
		q.Set("group", a.group)
	}
	var w api.WhatChanged
	return a.call(cmd, "/api/v1/changes", q, &w, func(out io.Writer) { printChanges(out, a.Locale(), &w) })
}

func printChanges(out io.Writer, l catalog.Locale, w *api.WhatChanged) {
	if len(w.Changes) == 0 {
		line(out, noneOf(w.Answer, w.Reason, "nothing that is recorded changed"))
	}
	for i := range w.Changes {
		c := &w.Changes[i]
		when := seconds(c.AtMicros)
		if c.EveryMicros > 0 {
			when = "since " + when
		}
		line(out, when, c.Kind, c.Words(l))
	}
	if w.Omitted > 0 {
		line(out, fmt.Sprintf("%d older ones are not listed (--limit)", w.Omitted))
	}
	for i := range w.Series {
		if s := &w.Series[i]; s.Onset.Why == changes.Clear {
			line(out, s.Onset.Words(l, s.Series, s.Beside, seconds))
		}
	}
}

func seconds(micros int64) string { return time.UnixMicro(micros).Format(time.DateTime) }

func (a *changesAsk) add(cmd *cobra.Command, text string) error {
	b := api.PostChange{Text: text, Topic: a.topic, Group: a.group}
	if a.at != "" {
		at, err := parse.Time(a.at, time.Now())
		if err != nil {
			return fmt.Errorf("--at: %w", err)
		}
		b.Time = at.UnixMilli()
	}
	answer, err := a.Post(cmd.Context(), "/api/v1/changes", b)
	if err != nil {
		return err
	}
	if a.output == "json" {
		_, err = cmd.OutOrStdout().Write(answer)
		return err
	}
	var c changes.Change
	if err := json.Unmarshal(answer, &c); err != nil {
		return fmt.Errorf("the answer: %w", err)
	}
	line(cmd.OutOrStdout(), seconds(c.AtMicros)+"  "+c.Words(a.Locale()))
	return nil
}
