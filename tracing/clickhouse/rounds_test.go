//go:build !exhaustive

package clickhouse

// cutRounds is the number of rounds that TestConcurrentCuts runs. The exhaustive build tag raises it.
const cutRounds = 5
