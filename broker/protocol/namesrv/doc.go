// Package namesrv implements RocketMQ's name server, which tracks the brokers and their topics and serves routes to
// clients (org.apache.rocketmq.namesrv.routeinfo.RouteInfoManager). A route lists a topic's queues and the addresses
// of the replicas that serve them. The name server also has a small key-value store. Handlers are in files named after
// their request code.
//
// Each address has one ID within its broker group. The leader is the address that registered as ID 0 with the highest
// term. A replica in another process is removed from all routes when its connection closes, or after ExpireAfterMillis
// without a registration. While no leader is registered, routes list a follower as ID 0 too, because followers relay
// requests; this does not apply to Apache RocketMQ brokers. A registered topic is visible to the very next route
// request.
//
// All state is in memory and bounded, and brokers register again every 30 s. Requests are handled on the connections'
// read goroutines, and one goroutine expires silent replicas.
package namesrv
