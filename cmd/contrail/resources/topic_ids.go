package resources

import (
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

func topicIDsCommand() *cobra.Command {
	var c cli.ConsoleClient
	ids := &cobra.Command{
		Use: "ids TOPIC", Short: "Show which business IDs are indexed in a topic's newest messages", Args: cli.ArgsFromUse,
		Example: "  contrail topic ids orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			var found api.TopicIDs
			path := "/api/v1/topics/" + url.PathEscape(args[0]) + "/ids"
			err := c.Call(cmd, path, nil, &found, func(w io.Writer) { printTopicIDs(w, &found) })
			if err == nil && found.Answer == trail.Failed {
				return fmt.Errorf("cannot read the trail: %s", found.Reason)
			}
			return err
		},
	}
	c.Flags(ids)
	return connect.Ignores(ids, "lang")
}

// idGapTexts has the explanation and the next step for each reason why messages may lack IDs.
var idGapTexts = map[businessid.State]string{
	businessid.Unscanned:  "recorded by an earlier version, or while the index was off on the node; search them with contrail message grep",
	businessid.Disabled:   "sent while idFields was off; search them with contrail message grep",
	businessid.Limited:    "too large, or with too many IDs; put the ID early in the body, or name it with --id-fields",
	businessid.Unreadable: "binary, free text, or Protobuf fields without a schema; for Protobuf, use contrail schema set",
	businessid.Withheld:   "a value looks like a phone, card or identity number; if it is an ID, name its field with --id-fields",
	businessid.Hidden:     "some fields are masked; if you have the right, pass --unmask",
}

func printTopicIDs(w io.Writer, t *api.TopicIDs) {
	switch {
	case t.Answer == trail.Failed:
		return
	case !t.Enabled:
		terminal.WriteRow(w, "business IDs are not indexed on this node; check the settings trail.businessIds and trail.engine")
		return
	case t.Messages == 0:
		terminal.WriteRow(w, strings.TrimSuffix("the trail has no messages of "+t.Topic+": "+t.Reason, ": "))
		terminal.WriteRow(w, "idFields is "+t.Rule)
		return
	}
	share := func(n int) string {
		percent := 100 * n / t.Messages
		if percent == 0 && n > 0 {
			return "<1%"
		}
		return fmt.Sprintf("%d%%", percent)
	}
	head := fmt.Sprintf("%s of the newest %s of %s have an indexed business ID", share(t.WithIDs), format.Plural(t.Messages, "message"), t.Topic)
	if t.WithKeys != nil && *t.WithKeys > 0 {
		head += ", and " + share(*t.WithKeys) + " have a key (a value that is also a key is not indexed again)"
	}
	terminal.WriteRow(w, head)
	terminal.WriteRow(w, "idFields is "+t.Rule+"; change it with contrail topic set "+t.Topic+" --id-fields FIELD,...")
	if len(t.UnseenFields) > 0 {
		terminal.WriteRow(w, "no value of "+strings.Join(t.UnseenFields, ", ")+" is indexed in them; check the spelling, unless it is the key or was just added")
	}
	if len(t.Fields) > 0 {
		terminal.WriteRow(w)
		terminal.WriteRow(w, "FIELD", "MESSAGES", "SHARE")
	}
	for _, f := range t.Fields {
		terminal.WriteRow(w, f.Name, fmt.Sprint(f.Messages), share(f.Messages))
	}
	if t.MoreFields > 0 {
		terminal.WriteRow(w, "and "+format.Plural(t.MoreFields, "more field"))
	}
	if len(t.Gaps) > 0 {
		terminal.WriteRow(w)
		terminal.WriteRow(w, "MAY LACK IDS", "MESSAGES", "SHARE", "WHY")
	}
	for _, g := range t.Gaps {
		terminal.WriteRow(w, g.Reason, fmt.Sprint(g.Messages), share(g.Messages), idGapTexts[businessid.State(g.Reason)])
	}
}
