//go:build exhaustive

package reconciliation

// usualSeeds is the number of seeds that TestMatchesSimulator runs by default.
const usualSeeds = 150
