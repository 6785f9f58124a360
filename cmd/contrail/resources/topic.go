package resources

import (
	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// TopicCommand returns the "contrail topic" command.
func TopicCommand() *cobra.Command {
	w := &client{cli.ClusterClient{Output: "text"}}
	c := &cobra.Command{Use: "topic",
		Short: "Manage topics and their queues"}
	w.Connect(c)
	c.AddCommand(w.listTopicsCommand(), w.showTopicCommand(), w.createTopicCommand(), w.deleteTopicCommand())
	c.AddCommand(connect.Rejects(topicIDsCommand(), cli.BrokerGroupFlags...),
		connect.Rejects(setCommand(setting.Topics, api.KindTopic, "Change or preview a topic's queues, retention, owner and other settings",
			"  contrail topic set orders --queues 32\n  contrail topic set orders --team payments --runbook https://wiki.example.com/orders\n"+
				"  contrail topic set clicks --keep-for 1d --dry-run\n  contrail topic set payments --keep-for 1y --dedup-window 5m\n"+
				"  contrail topic set orders --id-fields orderCode,buyer.id"), cli.BrokerGroupFlags...))
	return c
}
