//go:build !exhaustive

package derive_test

// failoverSeeds is the number of seeds that TestTrailMatchesLogAcrossFailovers runs. The exhaustive
// build tag raises it.
const failoverSeeds = 10
