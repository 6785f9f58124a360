package dlq

import (
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// resend resends the dead letters at the given offsets and prints each outcome.
func (w *Shell) resend(out io.Writer, group string, offsets []string, r admin.Resend) error {
	groups, err := w.Groups()
	if err != nil {
		return err
	}
	if len(groups) != 1 {
		return fmt.Errorf("--groups must name the letters' broker group; there are %v", admin.GroupNames(groups))
	}
	var done []inspect.Resent
	for _, o := range offsets {
		n, err := strconv.ParseInt(o, 10, 64)
		if err != nil || n < 0 {
			return fmt.Errorf("offset %q is no number from 0 on (resent before it: %d)", o, len(done))
		}
		one, err := admin.ResendLetter(&groups[0], group, n, r)
		if err != nil {
			return errors.Join(w.showResent(out, done), fmt.Errorf("offset %d: %w", n, err))
		}
		done = append(done, one)
	}
	if err := w.showResent(out, done); err != nil {
		return err
	}
	for _, one := range done {
		if one.Outcome == service.OutcomeMissing {
			return fmt.Errorf("group %s has no dead letter at offset %d", group, one.Offset)
		}
	}
	return nil
}

func (w *Shell) showResent(out io.Writer, done []inspect.Resent) error {
	n := 0
	for _, r := range done {
		if r.Outcome == service.OutcomeResent {
			n++
		}
	}
	return w.Show(out, done, fmt.Sprintf("%d of %d resent", n, len(done)), func(t io.Writer) {
		admin.Line(t, "OFFSET", "OUTCOME", "COPY STORED")
		for _, r := range done {
			admin.Line(t, strconv.FormatInt(r.Offset, 10), r.Outcome, admin.Millis(r.At))
		}
	})
}
