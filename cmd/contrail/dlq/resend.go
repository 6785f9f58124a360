package dlq

import (
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// lettersAt returns the selected broker group and the offsets of dead letters in it. action, such as "resent", is for the error.
func (w *client) lettersAt(offsets []string, action string) (*inspect.BrokerGroup, []int64, error) {
	parsed := make([]int64, len(offsets))
	for i, o := range offsets {
		n, err := strconv.ParseInt(o, 10, 64)
		if err != nil || n < 0 {
			return nil, nil, fmt.Errorf("invalid offset %q: must be a non-negative integer; nothing was %s", o, action)
		}
		parsed[i] = n
	}
	in, err := w.Selection()
	if err != nil {
		return nil, nil, err
	}
	if len(in.Chosen) != 1 {
		return nil, nil, fmt.Errorf("offsets are specific to a broker group; choose exactly one of %v with --broker-group",
			manage.GroupNames(in.Chosen))
	}
	return &in.Chosen[0], parsed, nil
}

// resend resends the dead letters at the given offsets and prints each outcome.
func (w *client) resend(out io.Writer, group string, offsets []string, r admin.Resend) error {
	in, parsed, err := w.lettersAt(offsets, "resent")
	if err != nil {
		return err
	}
	var done []inspect.Resent
	for _, n := range parsed {
		result, err := w.Cluster.ResendLetter(in, group, n, r)
		if err != nil {
			return errors.Join(w.showResent(out, done, len(parsed)), fmt.Errorf("offset %d: %w", n, err))
		}
		done = append(done, result)
	}
	if err := w.showResent(out, done, len(parsed)); err != nil {
		return err
	}
	for _, result := range done {
		if result.Outcome == service.OutcomeMissing {
			return fmt.Errorf("group %s has no dead letter at offset %d", group, result.Offset)
		}
	}
	return nil
}

func (w *client) showResent(out io.Writer, done []inspect.Resent, requested int) error {
	n := 0
	for _, r := range done {
		if r.Outcome == service.OutcomeResent {
			n++
		}
	}
	return w.Show(out, done, fmt.Sprintf("%d of %d resent", n, requested), func(t io.Writer) {
		terminal.WriteRow(t, "OFFSET", "OUTCOME", "RESENT AT")
		for _, r := range done {
			terminal.WriteRow(t, strconv.FormatInt(r.Offset, 10), r.Outcome, terminal.FormatTime(r.At))
		}
	})
}
