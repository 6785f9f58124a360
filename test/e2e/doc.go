// Package e2e holds the end-to-end tests of `make test`. They need only Go.
package e2e
