// Package pending implements "contrail schedule" and "contrail txn", which list and resolve the messages that wait for their
// time or for the end of their transaction.
package pending
