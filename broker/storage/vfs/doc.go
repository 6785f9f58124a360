// Package vfs abstracts the broker's disk access so that tests can simulate crashes, torn writes and full disks.
//
// File.Sync is fdatasync: when it returns nil, the file's contents and length are durable. After a failed Sync the
// caller must stop using the file, because the kernel may have discarded the dirty pages. FS.SyncDir makes the
// creation, renaming and removal of files in a directory durable. File.Allocate reserves space and sets the length, so
// that later writes do not have to grow the file.
//
// There are three implementations, all safe for concurrent use. OS is the real file system. Mem is an in-memory file
// system that tracks what was synced and can simulate a power loss. Fault wraps another FS and injects errors.
package vfs
