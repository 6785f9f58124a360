// Package manage has the rules for changing topics, consumer groups, pauses, rate limits and quotas in a cluster. The
// HTTP API, the broker's requests and the commands share them.
//
// A [Manager] plans changes to topics and consumer groups, and a [Batch] applies them with their descriptions. An
// [Editor] changes pauses, rate limits and quotas. Callers check permissions and keep the audit log.
//
// The package reaches the cluster only through its interfaces, and starts no goroutines.
//
// delete.go lists the objects that a deletion removes.
package manage
