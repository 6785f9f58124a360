// Package charsettest lets a test declare the encoding of message bodies.
package charsettest

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset"
)

// DeclareBodies declares the named encoding until the test ends. The test must not be parallel.
func DeclareBodies(t testing.TB, name string) {
	t.Helper()
	e, err := charset.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	before := charset.OfBodies()
	t.Cleanup(func() { charset.DeclareBodies(before) })
	charset.DeclareBodies(e)
}
