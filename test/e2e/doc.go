// Package e2e holds the end-to-end test of `make test`. It needs only Go.
package e2e
