package main

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"
)

// details holds the paragraphs that follow a command's description in --help and docs/cli.md, by command path. They
// describe arguments, flags and output. Concepts belong in the manual.
var details = map[string][]string{
	"alerts receiver set": {
		"The URL and the secret are stored encrypted, and are never shown again. If you change the URL's host, the stored " +
			"secret is dropped. An Alertmanager groups and repeats alerts itself, so --group-wait and --repeat do not apply to " +
			"it.",
		"The manual (docs/alerts.md) explains the types of receivers and how alerts are routed.",
	},
	"alerts receiver test": {
		"The notification is marked [test], and is never followed by one that says it has resolved. It comes from the node " +
			"that serves the console, which may not be the node that sends real alerts.",
	},
	"alerts rule set": {
		"The rule's ID is user-NAME. The rule applies to all groups and topics unless you pass --group, --topic or --team.",
		"The manual (docs/alerts.md) explains overrides, signals, events and objectives.",
	},
	"alerts silence set": {
		"If --end is not later than --start, the silence ends on the next day.",
	},
	"apply": {
		"The manual (docs/managing.md) explains the file's fields.",
	},
	"audit": {
		"If records may be missing, an export ends with a row that starts with \"incomplete\". The command then keeps the " +
			"file, but exits with an error.",
		"The manual (docs/audit.md) explains which actions are recorded.",
	},
	"backup": {
		"When --keep deletes a backup, its space is freed by the first run with --keep that starts at least a day later.",
		"The manual (docs/backup.md) explains what a backup includes.",
	},
	"backup salvage": {
		"The data directory stays in place.",
		"The manual (docs/recovery.md) explains what a salvaged backup lacks.",
	},
	"cluster add-group": {
		"All chosen nodes must be running, and the first broker group must have a leader.",
		"If a node cannot open its address, repeat the command with another one in --address.",
	},
	"cluster drain": {
		"A drained node may remain a leader while too few other nodes are running.",
	},
	"cluster retention": {
		"The preview counts the messages in whole segments on the leaders. It leaves out lite topics, and groups that have " +
			"never committed an offset.",
		"The manual (docs/cluster.md) explains how messages are deleted.",
	},
	"cluster status": {
		"LAG is the number of log entries that a replica is missing. A question mark is a value that has not been reported. " +
			"Scripts can read the cluster's health from the health object of --output json.",
		"The manual (docs/cluster.md) explains the levels of health.",
	},
	"compare": {
		"The manual (docs/diagnosis.md) explains which attributes are compared.",
	},
	"context": {
		"A command takes each setting from the first source that has it: the flags, the context in --context, the " +
			"environment, and finally the context in $CONTRAIL_CONTEXT or the current context. That last source is skipped if " +
			"an earlier source gave an address. Contexts are kept in ~/.config/contrail/contexts.yaml on Linux, or in " +
			"$CONTRAIL_CONTEXTS_FILE.",
	},
	"dlq export": {
		"The newest dead letters come first. If the export reaches its size limit, its last line says so and the command " +
			"exits with an error; export the older dead letters with --to.",
		"Bodies are decompressed, and encoded in Base64 if they are not text. If an exported body differs from the " +
			"original, the field bodyNote says why. The format json has the same fields as Huawei Cloud's export. In CSV, a " +
			"cell that starts like a formula gets a leading apostrophe, so that spreadsheets do not run it.",
	},
	"engine add": {
		"FILE is libchdb.so, or an npm package, .tar.gz or .zip that contains it. The library in chDB's Python package does " +
			"not work.",
	},
	"explain": {
		"For a key, a business ID or a trace ID, the command searches the whole trail, or from --from to --to, and shows the state of the " +
			"newest 25 messages in each consumer group.",
		"For a topic that does not exist, it shows which clients have requested its route, and the nearest existing name.",
		"A terminal gets the answer, the next step and a table, in local time. A pipe or a file gets the text of --details, " +
			"in UTC, unless you pass --details=false.",
		"The manual (docs/verdicts.md) explains the states.",
	},
	"findings": {
		"A terminal gets a table of the current problems. A pipe or a file gets the text of --details, unless you pass " +
			"--details=false.",
		"The manual (docs/findings.md) explains problems, their severities and deadlines.",
	},
	"group check": {
		"The check covers the group's consumers, subscriptions, client IDs, versions, clocks, topics and current problems. It also " +
			"reports threads that wait for the same lock in two stack dumps. Only the node that ran the check stores the " +
			"result.",
	},
	"group limit": {
		"The manual (docs/consumer-groups.md) explains which deliveries count, and when a ramp-up starts.",
	},
	"group pause": {
		"The command returns once every node has applied the pause, and names any node that did not confirm it. Pausing the " +
			"same group, topic or queue again replaces the pause's reason and end time. You cannot resume one topic or queue of " +
			"a wider pause.",
		"The manual (docs/consumer-groups.md) explains how a pause affects retries.",
	},
	"group reset-offset": {
		"The manual (docs/consumer-groups.md) explains how a reset affects running consumers.",
	},
	"group unblock": {
		"If the message no longer blocks the queue, the request is rejected, so repeating the command is safe. For a lite " +
			"topic, pass its broker group and queue ID.",
		"The manual (docs/consumer-groups.md) explains when the consumers continue.",
	},
	"masking set": {
		"When names are matched, letter case, - and _ are ignored. A field such as card.number also matches in arrays and " +
			"in JSON that is wrapped in a string, and * matches any one name. --keys also hides the message group.",
		"The manual (docs/audit.md) explains what masking covers.",
	},
	"message grep": {
		"Bodies are decompressed, and text is also found if JSON has escaped it. In a condition, body is the parsed JSON or " +
			"Protobuf, text is the body as a string, and keys is a list. Types matter: body.id == 42 does not match \"42\". The " +
			"output counts the messages that lack a field of the condition, which reveals a misspelled name. A condition is " +
			"much slower than a search for text, so also pass a text to narrow the search if you can.",
	},
	"quota set": {
		"A user's quota needs access.mode observe or enforce.",
		"The manual (docs/managing.md) explains which messages count toward a quota.",
	},
	"reconcile": {
		"A text file of keys can be in UTF-8, UTF-16, GBK or Windows-1252. If the encoding or a workbook's sheet is " +
			"ambiguous, the command asks for --encoding or --sheet.",
		"In a table, the column is found by a header such as key, order " +
			"id or 订单号. A cell is read as the spreadsheet displays it. A number that the spreadsheet may have rounded, a date, " +
			"an error or an uncalculated formula is rejected, so format the column as text before you paste keys into it. " +
			"Leading zeros that a CSV file has lost cannot be detected.",
		"The manual (docs/verdicts.md) explains the statement.",
	},
	"replay start": {
		"The manual (docs/consumer-groups.md) explains which messages each selection includes, and what consumers receive.",
	},
	"review": {
		"The range is rounded to 5 s, and leaves out the last 10 to 15 s before the present. With --group, a review can " +
			"cover a much longer range before it reaches its limits. If the review is incomplete, an export ends with the " +
			"reasons, and the command keeps the file but exits with an error.",
		"The manual (docs/diagnosis.md) explains those reasons.",
	},
	"schema set": {
		"You need the Update permission on the topic and, if the topic is masked, the right to unmask it.",
	},
	"statements keep": {
		"The manual (docs/verdicts.md) explains when daily statements are made and updated.",
	},
	"token create": {
		"The manual (docs/access.md) explains what a token allows, and when it stops working.",
	},
	"topic delete": {
		"The manual (docs/managing.md) explains what a deletion removes.",
	},
	"topic set": {
		"The manual (docs/managing.md) explains the settings, and how to remove queues safely.",
	},
}

// addDetails appends details to the descriptions of c and its subcommands.
func addDetails(c *cobra.Command) {
	for _, sub := range c.Commands() {
		addDetails(sub)
	}
	if paragraphs, ok := details[strings.TrimPrefix(c.CommandPath(), "contrail ")]; ok {
		c.Long = cmp.Or(c.Long, c.Short+".") + "\n\n" + strings.Join(paragraphs, "\n\n")
	}
}
