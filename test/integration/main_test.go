//go:build integration || exhaustive

package integration

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }
