package dlq

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// listFilter selects the dead letters to list.
type listFilter struct {
	from   int64  // starting offset
	reason string // one of reasons, or empty for any
}

// reasonUnknown matches dead letters that have no recorded reason.
const reasonUnknown = "unknown"

var (
	reasons     = []string{message.DeadFailed, message.DeadTimeout, message.DeadRequested, message.DeadUnblocked, message.DeadUnsubscribed, reasonUnknown}
	reasonNames = strings.Join(reasons, ", ")
)

func (w *client) list(out io.Writer, group string, l listFilter) error {
	if l.reason != "" && !slices.Contains(reasons, l.reason) {
		return fmt.Errorf("invalid --reason %q: must be one of %s", l.reason, reasonNames)
	}
	in, err := w.Selection()
	if err != nil {
		return err
	}
	found, total, deletesAt, known := []inspect.DeadLetter{}, int64(0), int64(0), false
	var unknown error
	hidden := false
	for i := range in.Chosen {
		list, err := w.fetch(&in.Chosen[i], group, l)
		var r *admin.BrokerError
		if errors.As(err, &r) && r.Code == service.CodeSubscriptionGroupMissing {
			unknown = err
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", in.Chosen[i].Name, err)
		}
		known = true
		total += list.Total
		hidden = hidden || list.HiddenTopics
		found = append(found, list.Letters...)
		if list.DeletesAt > 0 && (deletesAt == 0 || list.DeletesAt < deletesAt) {
			deletesAt = list.DeletesAt
		}
	}
	if !known {
		return unknown
	}
	head := fmt.Sprintf("%s stored for %s", format.Plural(total, "dead letter"), group)
	if deletesAt > 0 {
		head += "; retention deletes the oldest at " + terminal.FormatTime(deletesAt)
	}
	if hidden {
		head += "; those from topics that you may not see are not listed"
	}
	all := map[string]any{"total": total, "letters": found, "deletesAt": deletesAt}
	return w.Show(out, all, head, func(t io.Writer) {
		terminal.WriteRow(t, "DEAD-LETTERED", "BROKER", "OFFSET", "TOPIC", "UNIQ_KEY", "KEYS", "ATTEMPTS", "RESENT", "REASON")
		for _, d := range found {
			terminal.WriteRow(t, terminal.FormatMillis(d.Stored), d.Broker, strconv.FormatInt(d.Offset, 10), d.Topic, d.UniqKey, d.BusinessID.Or(d.Keys),
				strconv.Itoa(int(d.Attempts)), resentCell(&d), cmp.Or(d.Reason, "-"))
		}
	})
}

// fetch returns up to w.Limit matching dead letters from one broker group, oldest first.
func (w *client) fetch(g *inspect.BrokerGroup, group string, l listFilter) (api.DeadLetterQueue, error) {
	limit := w.Limit
	chunk := limit
	if l.reason != "" && limit > 0 {
		chunk = service.MaxListLength // the broker does not filter by reason, so fetch full pages
	}
	found, hidden := []inspect.DeadLetter{}, false
	for at := l.from; ; {
		page, err := w.Cluster.DeadLetters(g, group, at, chunk)
		if err != nil {
			return page, err
		}
		if page.HiddenTopics {
			hidden, chunk = true, service.MaxListLength
		}
		for _, d := range page.Letters {
			if len(found) < limit && (l.reason == "" || cmp.Or(d.Reason, reasonUnknown) == l.reason) {
				found = append(found, d)
			}
		}
		if len(found) >= limit || page.Next >= page.End || page.Next <= at {
			page.Letters, page.HiddenTopics = found, hidden
			return page, nil
		}
		at = page.Next
	}
}

// resentCell returns when a dead letter was resent, or that it needs no resend.
func resentCell(d *inspect.DeadLetter) string {
	if d.Handled && d.Resent == 0 {
		return "handled"
	}
	return terminal.FormatTime(d.Resent)
}
