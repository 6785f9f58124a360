package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// examples holds a sample invocation, without the command path, for each command that does not set Example itself.
var examples = map[string]string{
	"alerts": "--all", "backup": "s3://backups/contrail --keep 14d", "backup list": "/mnt/backups",
	"backup verify": "/mnt/backups", "restore": "/mnt/backups --config /etc/contrail/node.yaml",
	"changes": "--group billing --last 24h", "cluster status": "--broker 10.0.0.1:10911",
	"cluster move-leader": "2 --group broker-a", "cluster add-member": "4 --group broker-a",
	"cluster remove-member": "3 --group broker-a", "cluster replace-member": "3 4 --group broker-a",
	"cluster drain": "3 --replace-by 4", "cluster undrain": "3", "cluster add-group": "broker-d --nodes 1,2,3",
	"cluster retire-group": "broker-d", "cluster remove-group": "broker-d --yes",
	"compare": "late --topic orders --group billing", "config check": "/etc/contrail/node.yaml",
	"dlq resend": "billing 0 1 2", "engine fetch": "",
	"engine add": "libchdb.so", "explain": "order-8841", "group list": "--output json", "group show": "billing",
	"group create": "billing --max-retries 5 --backoff 1s,10s,1m", "group delete": "billing --yes",
	"group reset-offset": "billing --topic orders --to earliest", "group check": "billing",
	"import": "--from 10.0.0.1:9876", "log dump": "data/broker-a/log --limit 10", "log verify": "data/broker-a/log",
	"log salvage": "data/broker-a/log",
	"map":         "--from 1h", "message search": "--topic orders --key order-8841",
	"message show": "7F00000107D42A139A55000000010001", "schedule list": "--limit 50",
	"schedule cancel": `orders "$HANDLE"`, "serve": "--config /etc/contrail/node.yaml", "topic list": "--all",
	"topic show": "orders", "topic create": "orders --queues 16 --type FIFO", "topic update": "orders --write-queues 4",
	"topic add-queues": "orders --to 32", "topic delete": "orders --yes", "txn list": "--producer-group checkout",
	"txn commit": "--offset 17 --position 40960", "txn rollback": "--offset 17 --position 40960",
	"user create": "shop", "user set-secret": "shop --new-secret-file shop.secret",
	"user list": "--access-key admin --secret-file data/admin.secret", "user enable": "shop", "user disable": "shop",
	"user set-teams": "shop payments checkout",
	"user delete":    "shop", "user revoke": "shop Topic:orders",
}

// addExamples sets the Example of c and its subcommands where it is empty. A command that only groups subcommands shows
// the first example of each.
func addExamples(c *cobra.Command) {
	var lines []string
	for _, sub := range c.Commands() {
		addExamples(sub)
		if first, _, _ := strings.Cut(sub.Example, "\n"); !sub.Hidden {
			lines = append(lines, first)
		}
	}
	args, ok := examples[strings.TrimPrefix(c.CommandPath(), "contrail ")]
	switch {
	case c.Example != "":
	case ok:
		c.Example = "  " + strings.TrimSpace(c.CommandPath()+" "+args)
	case !c.HasParent():
		c.Example = "  contrail serve\n  contrail topic create orders\n  contrail produce orders hello"
	default:
		c.Example = strings.Join(lines, "\n")
	}
}
