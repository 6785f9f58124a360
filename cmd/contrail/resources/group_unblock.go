package resources

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

func unblockCommand() *cobra.Command {
	var a controlFlags
	var offset int64
	c := &cobra.Command{
		Use: "unblock GROUP", Short: "Dead-letter the message that blocks an ordered queue; a dry run unless --offset is given",
		Args: cli.ArgsFromUse,
		Long: "Move the message that blocks an ordered queue to the group's dead-letter queue, so that the later messages are delivered. Without --offset, the command only shows that message. Later messages with the same key are then processed without it.\n\n" +
			"If the message no longer blocks the queue, the request is rejected, so repeating the command is safe. For a lite " +
			"topic, pass its broker group and queue ID.\n\n" +
			"The manual (docs/consumer-groups.md) explains when the consumers continue.",
		Example: "  contrail group unblock billing --topic orders --queue 3\n  contrail group unblock billing --topic orders --queue 3 --offset 8841",
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.topic == "" || !cmd.Flags().Changed("queue") {
				return errors.New("--topic and --queue are required; contrail findings names the blocked queues")
			}
			r := api.UnblockQueue{Topic: a.topic, Broker: a.broker, QueueID: a.queue, DryRun: true}
			if cmd.Flags().Changed("offset") {
				r.Offset, r.DryRun = &offset, false
			}
			var out api.QueueUnblocked
			return a.change(cmd, groupPath(args[0], "unblock"), r, &out, func(w io.Writer) { printUnblock(w, args[0], &out) })
		},
	}
	a.Flags(c)
	a.queueFlags(c, "topic of the blocked queue (required)", "ID of the blocked queue (required)")
	c.Flags().Int64Var(&offset, "offset", 0, "offset of the blocking message, as the dry run shows it")
	return c
}

func printUnblock(w io.Writer, group string, u *api.QueueUnblocked) {
	name := fmt.Sprintf("message %s at offset %d in %s", u.UniqKey, u.Offset, u.Broker)
	if u.Keys != "" {
		name += " (keys " + u.Keys + ")"
	}
	if u.Done {
		terminal.WriteRow(w, name+" was dead-lettered; to deliver it again, use contrail dlq resend "+group)
	} else if u.AtLeast {
		terminal.WriteRow(w, fmt.Sprintf("%s is held by %s, and holds back its message group: at least %s", name, u.Client,
			format.Plural(u.Behind, "message")))
	} else {
		terminal.WriteRow(w, fmt.Sprintf("%s is held by %s; the queue has made no progress since %s, and has %s after it", name, u.Client,
			storedAt(u.Since), format.Plural(u.Behind, "message")))
	}
	switch {
	case !u.Popped:
		terminal.WriteRow(w, "the consumer drops the queue and takes it up again within about 30 s; restart it if its handler is hung")
	case u.RetriesWithoutLimit:
		terminal.WriteRow(w, "the queue continues at once; if "+u.Client+" is a push consumer, restart it afterward, because it keeps retrying the message from memory")
	case u.Again > 0:
		terminal.WriteRow(w, fmt.Sprintf("the consumer also holds %s; the queue moves once they are acknowledged or their lease expires",
			format.Plural(u.Again, "later message")))
	}
	if !u.Done {
		terminal.WriteRow(w, fmt.Sprintf("This was a dry run; pass --offset %d to dead-letter the message.", u.Offset))
	}
}
