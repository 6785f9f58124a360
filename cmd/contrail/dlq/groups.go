package dlq

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// A groupTotal describes the dead letters of one consumer group, including those that were resent.
type groupTotal struct {
	Group      string `json:"group"`
	Total      int64  `json:"total"`
	LastStored int64  `json:"lastStoredAt"` // Unix ms
}

// listGroups lists the consumer groups that have dead letters, starting with the one that has the most.
func (w *client) listGroups(cmd *cobra.Command) error {
	for _, name := range []string{"offset", "reason"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s needs a consumer group: contrail dlq list GROUP", name)
		}
	}
	connect.NoEffect(cmd, "without a consumer group", "limit")
	in, err := w.Selection()
	if err != nil {
		return err
	}
	topics, err := w.Cluster.Topics(in, "")
	if err != nil {
		return err
	}
	groups, total := []groupTotal{}, int64(0)
	for _, t := range topics {
		if name, ok := strings.CutPrefix(t.Name, message.DeadPrefix); ok && t.Messages > 0 {
			groups, total = append(groups, groupTotal{name, t.Messages, t.LastStored}), total+t.Messages
		}
	}
	slices.SortFunc(groups, func(a, b groupTotal) int {
		return cmp.Or(cmp.Compare(b.Total, a.Total), cmp.Compare(a.Group, b.Group))
	})
	head := fmt.Sprintf("%s stored for %s", format.Plural(total, "dead letter"), format.Plural(len(groups), "consumer group"))
	return w.Show(cmd.OutOrStdout(), map[string]any{"total": total, "groups": groups}, head, func(t io.Writer) {
		terminal.WriteRow(t, "GROUP", "DEAD LETTERS", "NEWEST")
		for _, g := range groups {
			terminal.WriteRow(t, g.Group, strconv.FormatInt(g.Total, 10), terminal.FormatTime(g.LastStored))
		}
	})
}
