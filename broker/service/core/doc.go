// Package core holds the types that all parts of the broker service share.
//
// Store gives access to a broker group's log and tables, and converts shard errors to an Error,
// which carries a RocketMQ response code. Client represents a client connection. Scan reads the
// messages of a queue that match a Filter, and WaitHeap orders long polls by deadline; both are
// used by pull and pop.
//
// The package starts no goroutines.
package core
