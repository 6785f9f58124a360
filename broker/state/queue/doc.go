// Package queue indexes the log by queue offset and by message key. The index is derived from the
// log and can be rebuilt from it.
//
// A row locates one message and holds its log position, size, tag hash and store time. A run is the
// consecutive rows of one queue whose messages are in one segment. Rows stay in memory until their
// segment is sealed, and then move to the segment's sidecar file (NNN.idx). The sidecar also holds
// the segment's timer entries (see package timer) and its key index, a sorted list of key hashes
// and positions. Hashes can collide, so callers must check key lookups against the message.
//
// A queue's offsets have no gaps: each run starts where the previous one ended. Rows are in log
// order, so positions and store times never decrease within a queue. A queue remembers its end
// offset even after all its rows are deleted.
//
// Only the shard's goroutine may add rows or drop segments. [Index.Seal] may run in the background,
// and any goroutine may read.
package queue
