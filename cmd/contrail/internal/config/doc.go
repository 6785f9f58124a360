// Package config loads and validates a node's settings. It accepts durations such as 3d, sizes such
// as 128MiB, lists written on one line, and dotted names such as log.keepFor. Errors give the line,
// the setting and, for a typo, the closest valid name.
package config
