package testenv

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// SampleEnv names the environment variable that selects a sample of each large sweep. The Makefile sets it to the
// commit's hash. If it is empty or "all", sweeps run every case.
const SampleEnv = "CONTRAIL_SAMPLE"

// Sample returns a function that reports whether to run the next case of a sweep. It selects one of every n cases. If the
// test fails, its output ends with the command that repeats the sample.
func Sample(t testing.TB, n int) (next func() bool) {
	i, sampled := draw(t, t.Name())
	return func() bool {
		i++
		return !sampled || i%n == 0
	}
}

// Turns is the number of sets among which InTurn divides the slow tests.
const Turns = 8

// InTurn skips a slow test unless the sample selects its turn, from 0 to Turns-1. CI must finish within 25 minutes
// in every turn, so add a new test to one of the faster turns.
func InTurn(t testing.TB, turn int) {
	t.Helper()
	if i, sampled := draw(t, ""); sampled && i%Turns != turn {
		t.Skipf("the sample selects turn %d", i%Turns)
	}
}

// draw returns a number that depends on the sample and on name, or false if all cases run.
func draw(t testing.TB, name string) (int, bool) {
	seed := os.Getenv(SampleEnv)
	if seed == "" || seed == "all" {
		return 0, false
	}
	t.Cleanup(func() {
		if dir, _ := filepath.Abs("."); t.Failed() {
			t.Logf("to repeat this sample:\n%s=%s go test -C %q -tags integration -short=%t -run '^%s$'", SampleEnv, seed, dir,
				testing.Short(), strings.ReplaceAll(t.Name(), "/", "$/^"))
		}
	})
	sum := sha256.Sum256([]byte(seed + name))
	return int(sum[0])<<8 | int(sum[1]), true
}
