// Package child ties the lifetime of a child process to its parent.
package child
