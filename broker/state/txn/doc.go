// Package txn tracks a broker group's transactions: the open half messages and the most recent decisions.
//
// A half message is stored in RMQ_SYS_TRANS_HALF_TOPIC and stays open until an end record is
// applied. The end commits it, rolls it back, or discards it by moving it to
// TRANS_CHECK_MAX_TIME_TOPIC ([entry.TxnDiscarded]). While it is open, the broker periodically checks
// with a producer of the same group (request code 39). Only a check that a producer receives counts toward
// the limit, and a discarded transaction can continue as a new half message ([Reopened]).
// A transaction can be ended by its producer,
// by the reply to a check, by the broker after the last check, or by an administrator. A half
// message is identified by its offset in the half queue. Unlike Apache RocketMQ, a check does not
// store the message again, so its offset and position never change.
//
// Put, End and Check apply records in log order. The first decision wins. Applying an end or a
// check to a transaction that is not open is an error, because the leader validates each record
// with CanEnd or CanCheck after all earlier records have been applied. The output of Save depends
// only on the applied records. It omits checksums and the leader's check schedule, which is rebuilt
// from the table.
//
// A Table is safe for concurrent use, but only one goroutine may apply records.
package txn
