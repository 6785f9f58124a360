// Package priority maps messages to the queues of a priority topic (message.type PRIORITY) and
// determines the order in which those queues are popped. It follows
// RocketMQ's SendMessageProcessor and PopMessageProcessor.
//
// A priority is a non-negative integer. A message goes to the queue whose ID is its priority, or to
// the last queue if there is no such queue. Pull consumers read a priority topic like any other.
package priority
