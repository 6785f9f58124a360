// Package view presents all broker groups of a cluster as one read-only broker, for the console, the metrics, diagnosis and alerts.
package view
