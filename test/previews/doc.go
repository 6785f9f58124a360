// Package previews has only tests. They compare package preview with the real broker, which it may not import.
package previews
