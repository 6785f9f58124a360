// Package tiered implements tiered storage. It offloads sealed log segments to an object store while
// presenting them as files in the log's directory.
//
// An offloaded segment is replaced on disk by a stub file, NNN.away, which holds the object's name, the
// segment's header and a checksum for each block (see stub.go). When retention removes the segment, the
// stub is renamed to NNN-CHECKSUM.gone until a background goroutine has deleted the object.
//
// A segment is removed from disk only after it has been read back from the store and verified, and
// its stub is durable. A crash leaves the file, the stub or both; if both exist, the file is used.
// Every block read from the store is verified against the stub. Object names include a checksum of
// the contents, so an older copy or another log's segment cannot be mistaken for the right one.
//
// An FS is safe for concurrent use, except that only one Offload may run at a time.
package tiered
