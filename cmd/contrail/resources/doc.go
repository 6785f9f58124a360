// Package resources implements "contrail topic", "group", "quota" and "schema", which show and change topics and consumer
// groups. A command that can use either port prints the same on both.
package resources
