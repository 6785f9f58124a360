// Package cached keeps what requests share for a few seconds: events, consumers' answers and rates.
package cached
