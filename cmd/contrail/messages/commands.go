package messages

import (
	"errors"
	"fmt"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// clusterFlags registers the flags used to locate a topic.
func clusterFlags(c *cobra.Command, to *client.Cluster) {
	var cluster transport.Cluster
	connect.Cluster(c, &cluster)
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		if to.NameServer == "" {
			to.Broker, err = cluster.BrokerAddr()
		}
		return err
	}
	to.Lookup = func(topic string) (groups []inspect.BrokerGroup, has map[string]catalog.Topic, err error) {
		in, err := transport.Select(cluster, nil)
		if err == nil && cluster.IsTeamUser() {
			// The broker port would require Get on the topic, which a producer or a consumer need not have. If the console does
			// not show the topic, the broker port's response tells why.
			has, _ = cluster.TopicSettings(in, topic)
		}
		return in.All, has, err
	}
	c.Flags().StringVar(&to.NameServer, "name-server", "",
		"find the topic's brokers through this name server instead of --broker")
}

func asJSON(output string) (bool, error) {
	if output != "text" && output != "json" {
		return false, fmt.Errorf("invalid --output %q: must be text or json", output)
	}
	return output == "json", nil
}

// ProduceCommand returns the "contrail produce" command.
func ProduceCommand() *cobra.Command {
	var p Produce
	var delay, at, output string
	var priority int32
	c := &cobra.Command{
		Use: "produce TOPIC [BODY]", Args: topicAnd(1),
		Short:   "Send messages: one from the command line or a file, or each line of standard input",
		Long:    "Send one message whose body is BODY or the contents of --file, or send each line of standard input as a message. Empty lines are skipped, and line endings are removed.\n\n" + "The command prints the ID, queue and offset of each stored message, and the line number and error of each failed one. The exit code is 0 if all messages were stored.",
		Example: "  contrail produce orders '{\"id\": 8841}' --key order-8841 --tag paid\n  contrail produce orders < lines.txt\n  contrail produce orders \"pay now\" --delay 30s",
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			p.JSON, err = asJSON(output)
			if err == nil {
				err = parseDeliveryTime(&p.Draft, delay, at, time.Now())
			}
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("priority") {
				p.Priority = &priority
			}
			p.Topic, p.Lines = args[0], len(args) == 1 && p.File == ""
			if len(args) == 2 {
				p.Body = args[1]
			}
			if p.File != "" && len(args) == 2 {
				return errors.New("pass the body as an argument or with --file, not both")
			}
			p.In, p.Out, p.Err = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
			return p.Run(cmd.Context())
		},
	}
	f := c.Flags()
	clusterFlags(c, &p.Cluster)
	f.StringVar(&p.File, "file", "", "file that holds the body of one message; - means standard input")
	f.StringVar(&p.Keys, "key", "", "keys for looking up the messages, separated by spaces")
	f.StringVar(&p.Tag, "tag", "", "tag that consumers can filter on")
	f.StringArrayVar(&p.Properties, "property", nil, "message property, as name=value; repeatable")
	f.StringVar(&p.OrderedBy, "ordered-by", "", "message group; messages of one group go to the same queue, in order")
	f.StringVar(&p.LiteTopic, "lite-topic", "", "lite topic to send to, in a topic of type LITE")
	f.Int32Var(&priority, "priority", 0, "priority, in a topic of type PRIORITY; by default higher numbers are delivered first")
	f.StringVar(&delay, "delay", "", "deliver after this delay, such as 30s, 5m or 2h")
	f.StringVar(&at, "at", "", "deliver at this time, such as 2026-11-24T15:04:05Z or 15:04")
	f.StringVar(&output, "output", "text", "output format: text or json")
	return c
}

// topicAnd returns a validator that requires a topic and allows the given number of further arguments.
func topicAnd(more int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) == 0:
			return fmt.Errorf("TOPIC is missing: %s", c.UseLine())
		case len(args) > 1+more && more > 0:
			return fmt.Errorf("unexpected argument %q; quote a body that contains spaces", args[1+more])
		case len(args) > 1+more:
			return fmt.Errorf("unexpected argument %q; usage: %s", args[1], c.UseLine())
		}
		return nil
	}
}

// parseDeliveryTime sets d's delivery time from the --delay and --at flags.
func parseDeliveryTime(d *client.Draft, delay, at string, now time.Time) (err error) {
	if delay != "" && at != "" {
		return errors.New("pass --delay or --at, not both")
	}
	if delay != "" {
		d.Delay, err = parse.Duration(delay)
		if err != nil || d.Delay <= 0 {
			return fmt.Errorf("invalid --delay %q: must be a positive duration such as 30s, 5m or 2h", delay)
		}
	}
	if at != "" {
		d.At, err = parse.Time(at, now)
		if err == nil && !d.At.After(now) {
			err = fmt.Errorf("%s is in the past (it is now %s)", d.At.Format(time.DateTime), now.Format(time.DateTime))
		}
		if err != nil {
			return fmt.Errorf("--at %s: %w", at, err)
		}
	}
	return nil
}

// ConsumeCommand returns the "contrail consume" command.
func ConsumeCommand() *cobra.Command {
	var r Consume
	var output string
	c := &cobra.Command{
		Use: "consume TOPIC", Args: topicAnd(0),
		Short: "Print a topic's messages, and with --follow wait for new ones",
		Long: "Print the messages in all queues of a topic, in the order in which they were stored. This does not affect any consumer group.\n\n" + "With --group, the command consumes on behalf of that group: it acknowledges the messages that it prints, so the group's other consumers do not receive them. With --group and --tag, the group permanently skips all other messages. Without --follow, it exits after one second with no messages. The command does not register as a consumer, so the group still counts as offline. With --follow, it continues after a leader fails.\n\n" + "Directives for --format: " + FormatHelp +
			". On a terminal, control characters are escaped, and a body that is neither in UTF-8 nor in --encoding is replaced by its size.",
		Example: "  contrail consume orders --follow\n  contrail consume orders --from -10 --format '%T %k %t %b\\n'\n  contrail consume orders --from 15:04 --key order-8841 --output json",
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			r.JSON, err = asJSON(output)
			if err != nil {
				return err
			}
			if r.JSON {
				connect.NoEffect(cmd, "with --output json", "format")
			}
			signal.Ignore(syscall.SIGPIPE) // survive a closed pipe long enough to acknowledge printed messages
			r.Topic, r.Out, r.Err = args[0], cmd.OutOrStdout(), cmd.ErrOrStderr()
			return r.Run(cmd.Context())
		},
	}
	f := c.Flags()
	clusterFlags(c, &r.Cluster)
	f.StringVar(&r.From, "from", "beginning",
		"where to start: beginning, end, -100 (the last 100 messages) or a time; with --group, only affects a new group")
	f.BoolVar(&r.Follow, "follow", false, "keep printing new messages until interrupted")
	f.IntVar(&r.Count, "count", 0, "exit after this many messages (default no limit)")
	f.StringVar(&r.Tag, "tag", "", "only messages with this tag, or one of several: 'paid || sent'")
	f.StringVar(&r.Key, "key", "", "only messages with this key")
	f.StringVar(&r.Group, "group", "", "consume on behalf of this consumer group, and acknowledge what is printed")
	f.StringVar(&r.Format, "format", `%b\n`, "format of each message")
	f.StringVar(&r.Encoding, "encoding", "", "on a terminal, the encoding of bodies that are not UTF-8, such as gbk")
	f.StringVar(&output, "output", "text",
		"output format: text, or json for one JSON object per line with binary bodies in Base64")
	return c
}
