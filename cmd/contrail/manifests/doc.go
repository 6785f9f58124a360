// Package manifests implements "contrail export" and "contrail apply", and reads the same YAML file for a node that starts.
// Each section of the file has its own source file. No section is applied until all have passed a dry run.
package manifests
