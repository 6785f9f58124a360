// Package config loads and validates a node's settings, which come from a file, the environment and flags. It accepts
// durations such as 3d, sizes such as 128MiB, lists written on one line, and dotted names such as log.keepFor. Errors
// give the line or the variable, the setting and, for a typo, the closest valid name. All names are derived from the
// YAML tags of Config, so a new field needs no further code.
//
// Where to look:
//
//   - Exposure and TLS between nodes (ADR 46): exposure.go keeps a node without an access mode on its machine. broker/base/nodetls derives
//     the nodes' identity.
//   - The memory budget (ADR 29): memory.go divides it, and broker/base/memory has the accounts.
package config
