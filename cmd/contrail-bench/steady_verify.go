package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"strings"
	"time"
)

// reconciled is the part of a reconciliation that the benchmark checks.
type reconciled struct {
	Stored uint64
	Rows   []struct {
		Reasons []struct {
			Row, Reason string
			Messages    uint64
		}
	}
}

// differs returns an error unless every stored message was consumed once: the failed ones by a retry, and all others on
// the first attempt.
func (r *reconciled) differs(stored, failed uint64) error {
	got := map[string]uint64{"stored": r.Stored}
	for _, row := range r.Rows {
		for _, reason := range row.Reasons {
			got[reason.Row+"/"+reason.Reason] += reason.Messages
		}
	}
	want := map[string]uint64{"stored": stored, "once/first-attempt": stored - failed, "once/retried": failed}
	for _, counts := range []map[string]uint64{got, want} {
		maps.DeleteFunc(counts, func(_ string, n uint64) bool { return n == 0 })
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("it counts %v, but the generator counted %v", got, want)
	}
	return nil
}

// verify waits for the consumers and the trail to finish, and compares the trail with the generator's own counts.
func (l *steadyLoad) verify(ctx context.Context, out io.Writer) error {
	sent, stored, rejected := l.sendCounts()
	fmt.Fprintf(out, "\nSent %d messages: %d were stored, %d were rejected, and %d got no response.\n", sent, stored, rejected,
		sent-stored-rejected)
	defer func() {
		late := l.recorder.take()
		if late.slowestQuery != "" {
			fmt.Fprintf(out, "A query ended after the last interval: %s.\n", late.slowest())
		}
		late.printProblems(out)
	}()
	for _, g := range l.groups {
		const poll = 50 * time.Millisecond
		err := awaitCount(ctx, g.name, stored, poll, func() (uint64, error) { return g.received.Load(), nil })
		if err == nil {
			err = awaitCount(ctx, "the committed offsets of "+g.name, stored+g.failed.Load(), poll,
				func() (uint64, error) { return g.committed.Load(), nil })
		}
		if err != nil {
			return err
		}
	}
	errs := []error{l.verifyTrail(ctx, out, stored)}
	for _, g := range l.groups {
		if err := l.verifyGroup(ctx, out, g, stored); err != nil {
			errs = append(errs, fmt.Errorf("reconciliation of %s: %w", g.name, err))
		}
	}
	return errors.Join(errs...)
}

func (l *steadyLoad) verifyTrail(ctx context.Context, out io.Writer, stored uint64) error {
	var found uint64
	err := awaitCount(ctx, "the trail", stored, time.Second, func() (uint64, error) {
		// This socket's client has no short timeout.
		text, err := post(ctx, l.engine.readWrite, "SELECT count() FROM contrail.messages WHERE topic = '"+steadyTopic+"'")
		if err == nil {
			found, err = strconv.ParseUint(strings.TrimSpace(text), 10, 64)
		}
		return found, err
	})
	if err != nil {
		return err
	}
	if found != stored {
		return fmt.Errorf("the trail has %d rows for %d messages", found, stored)
	}
	fmt.Fprintf(out, "The trail has all %d messages, in %s bytes each.\n", stored, l.trailBytesPerMessage())
	return nil
}

// verifyGroup reconciles the whole run. It tries again if the counts differ, because the last commits may not have
// reached the trail yet.
func (l *steadyLoad) verifyGroup(ctx context.Context, out io.Writer, g *consumerGroup, stored uint64) error {
	const attempts, pause = 4, 3 * time.Second
	for attempt := 1; ; attempt++ {
		began := time.Now()
		r, err := l.reconcile(ctx, g.name, l.start)
		if err != nil {
			return err
		}
		if err = r.differs(stored, g.failed.Load()); err == nil {
			fmt.Fprintf(out, "The reconciliation of %s equals the generator's counts: %d consumed once, %d of them by a retry. It took %.1f s.\n",
				g.name, stored, g.failed.Load(), time.Since(began).Seconds())
			return nil
		}
		if attempt == attempts || sleep(ctx, pause) != nil {
			return err
		}
	}
}
