package dlq

import (
	"io"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/ui/api"
)

// mark marks the dead letters at the given offsets as handled.
func (w *client) mark(out io.Writer, group string, offsets []string) error {
	in, parsed, err := w.lettersAt(offsets, "marked")
	if err != nil {
		return err
	}
	if w.View.Token() {
		err = w.View.Post(lettersPath(group)+"/mark", api.MarkLetters{Broker: in.Name, Offsets: parsed}, new(api.Changed))
	} else {
		err = admin.MarkLetters(in, group, parsed)
	}
	if err != nil {
		return err
	}
	return w.Show(out, map[string]any{"brokerGroup": in.Name, "offsets": parsed},
		format.Plural(len(parsed), "dead letter")+" marked as handled", func(io.Writer) {})
}
