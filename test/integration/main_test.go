//go:build integration || exhaustive

package integration

import (
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m, 8) }
