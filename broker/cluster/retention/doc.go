// Package retention manages how long and how much of its log a cluster keeps. Package shard does the deleting.
package retention
