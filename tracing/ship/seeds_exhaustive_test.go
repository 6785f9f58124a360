//go:build exhaustive

package ship

// leadershipSeeds is the number of seeds that TestLeadersComeAndGo runs.
const leadershipSeeds = 40
