// Package backups implements the backup and restore commands. It locates the replicas and the
// object store, and derives the data directory to restore from the node's configuration. The backup
// format and logic are in broker/replica/backup.
package backups
