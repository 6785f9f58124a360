package api

import "time"

// Limits that apply to every operation.
const (
	RequestTimeout = 20 * time.Second // for an ordinary request
	MaxLimit       = 1000             // items in a page
)

// TokenPrefix starts every API token. Its ID, an underscore and its secret follow.
const TokenPrefix = "contrail_"
