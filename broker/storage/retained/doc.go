// Package retained stores messages that outlive their log segment, namely dead letters with a longer retention
// than other messages. It treats messages as opaque bytes, and the caller chooses which ones to keep.
//
// Each file is written once and never modified. Messages keep their log positions, so existing
// references to them stay valid.
//
// A File is safe for concurrent reads. A Writer is not safe for concurrent use.
package retained
