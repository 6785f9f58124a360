// Package notrail stands in for the trail on a node that keeps none.
package notrail
