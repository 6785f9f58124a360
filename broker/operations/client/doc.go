// Package client sends and reads messages for the produce and consume commands and the console.
// It talks to brokers over RocketMQ's remoting protocol.
//
// A Producer pipelines sends and reports their outcomes in order. It reports a message as stored
// only if the broker confirmed it; without a response, the outcome is unknown. A Tail reads a topic
// without changing any consumer group's offsets. A Member pops messages on behalf of a consumer
// group, and acknowledges each one only after it has been written out.
//
// None of these types is safe for concurrent use. The package starts no goroutines.
package client
