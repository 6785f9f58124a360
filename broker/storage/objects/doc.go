// Package objects stores immutable objects in a directory or an S3-compatible bucket.
//
// Object names are slash-separated paths. A store may be slow, or return stale or incorrect data,
// so callers should record sizes and checksums elsewhere and verify what they read.
//
// Writes are atomic, and Put never replaces an existing object. Concurrent Puts of the same name
// must write the same bytes, because it is unspecified which one wins. A Store is safe for
// concurrent use.
package objects
