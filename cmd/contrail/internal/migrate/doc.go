// Package migrate moves running clients from an Apache RocketMQ cluster to this one by changing their routes (ADR 31).
//
// Engine.Step previews a step, or stores it in the registry. Engine.Run carries out the stored steps on the leader of
// the meta group, with one goroutine for each moving topic and one for a carry. Every phase can be repeated, and a change
// to an Apache broker is recorded before it is made, so the next leader simply continues. On every node, an Announcer
// keeps each replica registered with Apache's name servers.
//
// A broker that does not respond is an error. It never counts as empty.
package migrate
