// Package recent keeps the newest rows of the trail in memory, so that a query need not wait until they are written.
//
// A shipper owns a Buffer, which has the rows that it has not written yet and those that it has written lately. A query
// takes a snapshot of the buffers of all shippers, as Rows, and divides each table at a time: it reads the older rows
// from the store, and the others from the snapshot. The snapshot must therefore have every row from that time on, and
// the store every earlier one. A write during the query changes neither fact, so each row is read exactly once
// without any lock (ADR 14).
//
// A trail without ClickHouse keeps all its rows in the same form, in an Archive.
//
// Segments and Rows are immutable once they are shared. A Buffer is not safe for concurrent use.
package recent
