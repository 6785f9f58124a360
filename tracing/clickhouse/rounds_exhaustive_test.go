//go:build exhaustive

package clickhouse

// cutRounds is the number of rounds that TestConcurrentCuts runs.
const cutRounds = 20
