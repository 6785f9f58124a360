// Package catalog holds the replicated metadata of a broker group: its topics, consumer groups and
// named settings. [Topic] and [Group] use the JSON field names and defaults of RocketMQ's
// TopicConfig and SubscriptionGroupConfig, because clients and mqadmin read them in that form.
//
// A [State] changes only when one goroutine applies commands from the log. Entries are replaced
// instead of modified, so readers always see a consistent one. Names are never used as file paths.
package catalog
