// Package backup makes incremental backups of a running cluster in an object store, and restores
// replicas from them.
//
// A backup is a manifest that lists objects with their sizes and SHA-256 digests. Objects are
// written once and shared between backups. A broker group's moment is the time at which its leader
// was queried; the backup contains everything acknowledged before then.
//
// The layout within a directory or bucket is:
//
//	backups/2026-12-24T081500.000Z.json  manifests, written after all of their objects
//	groups/NAME-BORN/segments/…          portable segments (package portable)
//	groups/NAME-BORN/state/…             checkpoints
//	groups/NAME-BORN/letters/…           dead letters that outlived their segment
//	groups/NAME-BORN/trail/…             trail tables by hour, under the first broker group
//	damaged/…                            markers for corrupt objects, which the next backup replaces
//	rechecked/…                          where the next backup resumes verifying old objects
//	unnamed/…                            lists of unreferenced objects, written by Prune
//
// An object's name determines its contents, so concurrent backups do not interfere. An object is
// deleted only after it has been unreferenced for a day. A backup's entries are contiguous, start
// at the oldest entry that the cluster had, and reach at least the checkpoint.
//
// Restore replays the entries after the checkpoint, up to the end or to a chosen time. A backup therefore
// does not need a fresh checkpoint, and can read from any replica that has applied enough entries.
//
// A manifest lists only the broker groups that the cluster had. Which groups existed at a chosen time follows from the
// neighboring manifests and from the topology in the meta group's log. Choose reads those, and the pure function Select
// decides: a restore returns every group that existed then, or fails with a LackError.
//
// Run queries all broker groups concurrently, and then copies one object at a time.
//
// select.go chooses the broker groups to restore. broker/storage/objects reads and writes directories and S3 buckets.
package backup
