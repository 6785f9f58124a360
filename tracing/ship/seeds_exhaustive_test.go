//go:build exhaustive

package ship

// leadershipSeeds is the number of seeds that TestRandomLeaderChanges runs.
const leadershipSeeds = 40
