//go:build exhaustive

package derive_test

// failoverSeeds is the number of seeds that TestTrailMatchesLogAcrossFailovers runs.
const failoverSeeds = 40
