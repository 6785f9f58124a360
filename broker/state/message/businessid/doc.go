// Package businessid finds business IDs, such as order numbers, in the body and the user properties of a message.
//
// The result depends only on the message and a [Rule], so every replica of the trail gets the same one. The default rule
// looks at the name of each field and the form of its value. It leaves out likely secrets.
//
// Bodies are not trusted. A [Scanner] reads at most [MaxBodyBytes] of a body and returns at most [MaxIDs] values. It does not
// validate the body, because it must be fast and because many producers write almost, but not exactly, JSON.
//
// The package does no I/O and starts no goroutines.
//
// tracing/derive hashes the IDs, and tracing/clickhouse stores and searches them (ADR 43). tracing/idindex provides the hash key and each
// topic's rule, whose history broker/service/id_rules.go records. diagnostics/idmatch chooses among the fields that match a value.
package businessid
