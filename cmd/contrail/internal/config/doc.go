// Package config reads settings as people type them: 3d, 128MiB, a list in one line, a setting by its full name. What
// it cannot read it names, with the line, the setting and what was probably meant.
//
// Words: a setting's name is its path in the file, log.keepFor.
package config
