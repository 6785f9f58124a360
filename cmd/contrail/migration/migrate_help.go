package migration

import "github.com/spf13/cobra"

// migrationSteps returns the subcommands of "migrate" that plan a step, with only their help.
func migrationSteps() []*cobra.Command {
	return []*cobra.Command{{
		Use: "check", Short: "List the Apache cluster's clients and topics, and what would behave differently",
		Example: "  contrail migrate check --from 'rocketmq-1:9876;rocketmq-2:9876'",
		Long: "It changes nothing. The Contrail nodes connect to Apache, without TLS, so the addresses must be reachable from them. Name every name server. With access control, the user must be an administrator (ACL 1.0) or a super user (ACL 2.0). After a join, --from defaults to the joined cluster.\n\n" +
			"The check fails on a risk: a setting, topic or group with which Contrail would treat messages differently, or that would prevent finishing. Fix it, or pass the name that its note gives to --accept. A join or shift stores what you accept, and is blocked again if the values change.",
	}, {
		Use: "join", Short: "Register this cluster's broker groups with Apache's name servers",
		Example: "  contrail migrate join --from 'rocketmq-1:9876;rocketmq-2:9876' --yes",
		Long:    "It is blocked by the same risks as check. It also creates the missing consumer groups, and copies the group settings that have changed on Apache, unless you have changed them here. A topic's route stays as it is until you shift that topic. All Apache brokers must be running, because name servers do not list the others. The secret is stored encrypted. Run join again to change the name servers, the credentials or --route-poll, to copy changed groups, or to undo a leave after finish, which needs no Apache broker.",
	}, {
		Use: "shift TOPIC…", Short: "Send a share or all of a topic's new messages to Contrail",
		Example: "  contrail migrate shift orders --share 10 --yes\n  contrail migrate shift orders payments --yes",
		Long: "Contrail's queues first become readable. They become writable when every running consumer group reads each of them, so a consumer that chooses its own queues may need a restart. The shift compares settings and copies groups as join does. A share is a ratio of queues, so the preview shows the nearest possible one. At 100%, the topic becomes read-only on Apache. Up to 32 topics shift at a time. The cluster does the work, so it continues if this command or a node is killed; to cancel it, run contrail migrate back.\n\n" +
			"A topic counts as ordered if its type, a group's settings or a running consumer says so. It cannot be shared. Its sends fail until the backlog is consumed, and then go to one broker group, so that a failover does not map keys to other queues. A C++ producer sends through the pause if topics are created automatically, so one that is connected blocks the shift. A producer that cannot reach a name server does so too. The pause does not end while such a producer is sending, and the shift fails if one sends to the old queues within a route poll after it.\n\n" +
			"Static and lite topics, and topics with an order configuration in the name server, cannot be shifted.",
	}, {
		Use: "back TOPIC…", Short: "Send a topic's new messages to Apache again",
		Example: "  contrail migrate back orders --yes",
		Long:    "It restores the topic's permission on Apache. Contrail's queues stay readable, and deliver the messages that they hold. An ordered topic pauses as it does in a shift. If it is on several brokers of version 4, it returns to only one of them, because those name servers cannot open several in one step.",
	}, {
		Use: "carry", Short: "Copy scheduled messages and dead letters from the Apache brokers",
		Example: "  contrail migrate carry --yes",
		Long: "Copies keep their message ID, properties and due time. A message that already has a copy is skipped, so the command can be repeated.\n\n" +
			"Timers of version 5 are carried for the topics that are fully shifted, and then canceled on Apache. Their recall handles no longer have an effect; use contrail schedule cancel. A broker may have up to 2,000,000 pending timers.\n\n" +
			"Messages with a delay level, which include retries, cannot be canceled. They arrive twice if their broker is still running when they are due. They are therefore carried only when all topics are shifted, and only from the first gap of --due-after in the due times, which is your time to stop the brokers. A steady stream has no gap, so Apache delivers it.\n\n" +
			"Dead letters of existing groups are copied, and also stay on Apache. If a group reads a dead-letter topic, it is a backlog and is not copied. With --ignore-group for all of its readers, the dead letters that one of them has not consumed are copied. An ignored group's own dead letters are copied like any others.",
	}, {
		Use: "finish", Short: "Report which Apache brokers are empty and can be stopped",
		Example: "  contrail migrate finish\n  contrail migrate finish --yes",
		Long:    "A broker is empty when it has no writable topic, no backlog, no undecided transaction, and no scheduled message or dead letter without a copy. A broker that does not respond is unknown. So is one whose settings let it hold messages that cannot be counted, and you must then pass --accept to this command. The command fails unless all others are empty and every running consumer group reads the shifted topics. With --yes, Contrail then registers all of its other topics with Apache's name servers too, including those for traces and for creating topics automatically.",
	}, {
		Use: "leave", Short: "Unregister from Apache's name servers and end the migration",
		Example: "  contrail migrate leave --yes",
		Long:    "After finish, run it when no client uses Apache's name servers any more; if that was too early, join undoes it. Before finish, it abandons the migration: all topics must be back on Apache, and Contrail must have delivered what it holds. It deletes the stored credentials.",
	}}
}
