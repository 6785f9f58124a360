// Package dlq implements "contrail dlq", which lists, exports and resends a consumer group's dead letters.
package dlq
