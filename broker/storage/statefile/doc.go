// Package statefile reads and writes the small JSON files in a data directory, and detects damage to them.
//
// A file is a JSON object whose last field, "crc32c", is the checksum of the bytes before it. Earlier releases ignore
// that field, and the files that they wrote without it are accepted as they are.
//
// A file that cannot be rebuilt from anything else is stored twice, as NAME and NAME.copy; see [WriteTwice].
//
// The package has no state and starts no goroutines. Only one goroutine may use a file at a time.
//
// For the trail's files, tracing/inventory finds the damage, tracing/replicas/repair.go records the gaps, and tracing/ship/resume.go
// rebuilds checkpoints.
package statefile
