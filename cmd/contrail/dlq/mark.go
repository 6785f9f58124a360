package dlq

import (
	"io"

	"github.com/contrailmq/contrail/broker/base/format"
)

// mark marks the dead letters at the given offsets as handled.
func (w *client) mark(out io.Writer, group string, offsets []string) error {
	in, parsed, err := w.lettersAt(offsets, "marked")
	if err != nil {
		return err
	}
	if err := w.Cluster.MarkLetters(in, group, parsed); err != nil {
		return err
	}
	return w.Show(out, map[string]any{"brokerGroup": in.Name, "offsets": parsed},
		format.Plural(len(parsed), "dead letter")+" marked as handled", func(io.Writer) {})
}
