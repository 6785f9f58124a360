//go:build exhaustive

package clickhouse

// cutRounds is the number of rounds that TestACutIsDecidedOnce runs.
const cutRounds = 20
