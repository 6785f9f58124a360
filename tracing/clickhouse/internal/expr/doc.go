// Package expr builds expressions that can be evaluated in two places: by ClickHouse for stored rows, and in Go for the rows of a
// recent.Segment. A query is thus written once for both.
//
// Each expression has its SQL text and, unless it needs the server, a function that computes the same value. Values become constants
// in the SQL text, with every unusual byte escaped.
package expr
