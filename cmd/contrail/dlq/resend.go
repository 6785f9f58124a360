package dlq

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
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
	groups, err := w.SelectedGroups()
	if err != nil {
		return nil, nil, err
	}
	if len(groups) != 1 {
		return nil, nil, fmt.Errorf("offsets are specific to a broker group; choose exactly one of %v with --groups", manage.GroupNames(groups))
	}
	return &groups[0], parsed, nil
}

// resend resends the dead letters at the given offsets and prints each outcome.
func (w *client) resend(out io.Writer, group string, offsets []string, r admin.Resend) error {
	in, parsed, err := w.lettersAt(offsets, "resent")
	if err != nil {
		return err
	}
	var done []inspect.Resent
	for _, n := range parsed {
		result, err := w.resendLetter(in, group, n, r)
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

// resendLetter is like admin.ResendLetter, on either port.
func (w *client) resendLetter(g *inspect.BrokerGroup, group string, offset int64, r admin.Resend) (inspect.Resent, error) {
	if !w.View.Token() {
		return admin.ResendLetter(g, group, offset, r)
	}
	var l api.ResentLetter
	var err error
	if c := r.Change; c != nil {
		changed := api.ResendChanged{Broker: g.Name, Offset: offset, Again: r.Again, Tags: c.Tags, Keys: c.Keys,
			Properties: c.Properties, Remove: c.Remove}
		if c.NewBody {
			changed.Body, changed.Encoding = new(base64.StdEncoding.EncodeToString(c.Body)), "base64"
		}
		err = w.View.Post(lettersPath(group)+"/resend-changed", changed, &l)
	} else {
		var all api.ResentLetters
		request := api.ResendLetters{Letters: []api.LetterRef{{Broker: g.Name, Offset: offset}}, Again: r.Again}
		err = w.View.Post(lettersPath(group)+"/resend", request, &all)
		if len(all.Outcomes) > 0 {
			l = all.Outcomes[0]
		}
	}
	if err == nil && l.Why != "" {
		err = fmt.Errorf("%s: %s", l.Outcome, l.Why)
	}
	return inspect.Resent{Broker: l.Broker, Offset: l.Offset, Outcome: l.Outcome, At: l.At, Topic: l.Topic, CopyAt: l.CopyPosition}, err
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
