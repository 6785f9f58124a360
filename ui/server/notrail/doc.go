// Package notrail replaces the trail on a node that keeps none.
package notrail
