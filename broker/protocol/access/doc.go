// Package access implements authentication and authorization, following RocketMQ's ACL 2.0
// (org.apache.rocketmq.auth, RIP-68).
//
// A user has a name, which clients call the AccessKey, and a secret. A policy allows or denies
// actions on a resource, such as Topic:orders, Topic:ord*, Group:* or *, optionally only from
// certain addresses. A request has one Need for each resource that it accesses, and all of them
// must be allowed. Super users may do everything. Nodes authenticate to each other as the special
// user Node, with a key derived from the cluster's key.
//
// Anything that no policy allows is denied. Each request is checked on its own, and decisions are
// never cached per connection. If several policies match, the most specific one decides: the user's
// own policies come before its default policies, an exact name before a prefix, a longer prefix
// before a shorter one, and a deny before an allow.
//
// Secrets are encrypted wherever Rules are stored or sent, and are never displayed. The package
// does no I/O and starts no goroutines. A Guard is safe for concurrent use.
//
// To change a user or a policy, the API and the remoting requests each build a [Change]. change.go has the rules, and
// broker/cluster/meta/users.go commits the result.
package access
