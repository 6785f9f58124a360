// Package portable encodes ranges of log entries in a format that is identical on every replica,
// for backups and other shared storage. See format.go for the format.
//
// A replica's own segment files are unsuitable for this. They contain its votes, a salt and a
// checksum chain, and even their numbering can differ, because a leader sometimes seals a segment
// early. A portable segment is instead named after its entries, and may hold any consecutive range
// of committed entries.
//
// The encoding depends only on the entries. Segment.Offset maps a log position to a file offset, so
// a message can be fetched with one range read. The header records the segment's length, so
// truncation is detected.
package portable
