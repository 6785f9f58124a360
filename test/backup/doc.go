// Package backup tests the backup and restore of a cluster under load. `make backup` runs it against a directory and
// against an S3 store, which it names in CONTRAIL_BACKUP.
package backup
