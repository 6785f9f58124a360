// Package simulation generates incidents in virtual time and scores the findings that they produce.
//
// It models producers and three kinds of consumers, and feeds the rows that a broker would record to the real signals
// and findings packages:
//
//   - A pull consumer, like the Java and Go remoting clients, owns queues, prefetches up to 1,000 messages of each, and
//     commits the lowest unfinished offset with every pull and every five seconds.
//   - A push consumer, like the gRPC clients, pops from all queues into a buffer of 1,024 messages, acknowledges each
//     one, and reports a failure by changing the invisible time.
//   - A simple consumer receives a batch, processes it in order, and loses the messages whose invisible time ends.
//
// A seed determines a run. Ordered consumers, lite topics and broker faults are not modeled.
package simulation
