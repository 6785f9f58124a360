//go:build !exhaustive

package ship

// leadershipSeeds is the number of seeds that TestRandomLeaderChanges runs. The exhaustive build
// tag raises it.
const leadershipSeeds = 10
