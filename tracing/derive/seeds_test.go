//go:build !exhaustive

package derive_test

// failoverSeeds is the number of seeds that TestTheTrailTellsExactlyWhatHappened runs.
// The exhaustive build tag raises it.
const failoverSeeds = 10
