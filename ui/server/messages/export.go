package messages

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Limits of an export. An export that reaches one reports that in its last record.
const (
	MaxExportLetters = 100_000   // dead letters
	MaxExportBytes   = 256 << 20 // size of the file
	exportFlush      = 500       // dead letters between flushes
)

type letterExport struct {
	LetterQuery
	Format  string `query:"format" oneOf:"csv,json,jsonl,xlsx" required:"true" doc:"csv, json (Huawei Cloud's export format), jsonl or xlsx. Required."`
	Bodies  string `query:"bodies" doc:"Set to 1 to include message bodies. The json format always has them."`
	Stories string `query:"stories" doc:"Set to 1 to include each message's lifecycle. Requires the jsonl format."`
	call.ByError
}

// ExportDeadLetters streams a group's dead letters as a file.
func ExportDeadLetters(c *call.Call, in *letterExport, file *call.Download) error {
	bodies, lifecycles := in.Bodies == "1" || in.Format == "json", in.Stories == "1"
	if lifecycles && in.Format != "jsonl" {
		return problem.BadParam("stories", "1", "format to be jsonl")
	}
	w, err := walkLetters(c, &in.LetterQuery, in.ByError, nil)
	if err != nil {
		return err
	}
	file.Start("dead-letters." + in.Format)
	e := &Export{Walk: w, Matches: withError(in.Filter(c.Team), in.Error), Out: file.Writer, Max: MaxExportLetters, MaxBytes: MaxExportBytes,
		errors: w.errors.reports != nil}
	if in.Format != "json" { // that format has no place for an ID
		labels := c.NewLabeler(call.ExportLabelTime)
		e.label = func(ctx context.Context, d *inspect.DeadLetter) { labelLetter(ctx, labels, d) }
	}
	if groups := sources.OmittedGroups(c.Omitted); groups != "" {
		e.omits = "this node reaches no replica of " + groups + "; see contrail cluster status"
	}
	if bodies {
		e.body = c.Store.LetterBody
	}
	if lifecycles {
		e.lifecycle = func(ctx context.Context, d *inspect.DeadLetter) any { return letterLifecycle(c, ctx, d) }
	}
	e.SetFormat(in.Format)
	ctx, cancel := context.WithTimeout(c.Ctx, call.LabeledExportTimeout)
	defer cancel()
	err = e.Run(ctx)
	file.Truncated(e.truncated)
	file.Hint(in.resolved.Hint())
	return err
}

// Export writes dead letters in one file format.
type Export struct {
	Walk      *letterWalk
	Matches   func(*inspect.DeadLetter) bool
	Out       *bufio.Writer
	body      func(context.Context, *inspect.DeadLetter) message.View // nil unless bodies were requested
	lifecycle func(context.Context, *inspect.DeadLetter) any          // nil unless lifecycles were requested
	label     func(context.Context, *inspect.DeadLetter)              // sets the business ID; may be nil
	errors    bool                                                    // whether a table has the columns of reported errors
	Max       int
	MaxBytes  int64
	written   int64
	omits     string // why the file is incomplete even if it reaches the last dead letter
	truncated string // why the file ends early; empty if it is complete

	begin func() error
	write func(l *exported) error
	end   func(text string) error // text is the reason for truncation, or "" if the file is complete
}

// exported is a dead letter with the optional data that was requested.
type exported struct {
	*inspect.DeadLetter
	stored    message.View // nil if not requested or no longer stored
	lifecycle any
}

func (e *Export) Run(ctx context.Context) error {
	if err := e.begin(); err != nil {
		return err
	}
	for n := 0; ; {
		d, ok, err := e.Walk.Next()
		if err != nil {
			return e.finish(fmt.Sprintf("truncated after %d dead letters: cannot read the next one: %s", n, problem.Clip(err.Error())))
		}
		if !ok {
			return e.finish(e.omits)
		}
		if !e.Matches(&d) {
			continue
		}
		if reason := e.limitReached(ctx, n); reason != "" {
			return e.finish(reason)
		}
		if e.label != nil {
			e.label(ctx, &d)
		}
		d = masked.Redacted(ctx, d)
		l := exported{DeadLetter: &d}
		if e.body != nil {
			l.stored = e.body(ctx, &d)
		}
		if e.lifecycle != nil {
			if l.lifecycle = e.lifecycle(ctx, &d); l.lifecycle != nil {
				l.lifecycle = masked.Redacted(ctx, l.lifecycle)
			}
		}
		if err := e.write(&l); err != nil {
			return err
		}
		n++
		if n%exportFlush == 0 {
			if err := e.Out.Flush(); err != nil {
				return err
			}
		}
	}
}

// limitReached returns the reason why the export must stop after n dead letters, or "" if it can continue.
func (e *Export) limitReached(ctx context.Context, n int) string {
	switch {
	case n >= e.Max:
		return fmt.Sprintf("truncated at the limit of %d dead letters; %d are stored", n, e.Walk.total)
	case e.written >= e.MaxBytes:
		return fmt.Sprintf("truncated after %d dead letters: the file reached its limit of %d bytes", n, e.MaxBytes)
	case errors.Is(context.Cause(ctx), sources.ErrSignedOut):
		return fmt.Sprintf("truncated after %d dead letters: %v", n, sources.ErrSignedOut)
	case ctx.Err() != nil:
		return fmt.Sprintf("truncated after %d dead letters: the export timed out after %v", n, call.LabeledExportTimeout)
	}
	return ""
}

func (e *Export) finish(reason string) error {
	e.truncated = reason
	if err := e.end(reason); err != nil {
		return err
	}
	return e.Out.Flush()
}
