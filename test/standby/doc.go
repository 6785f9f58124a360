// Package standby tests two clusters, of which one is the standby of the other.
package standby
