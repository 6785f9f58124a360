//go:build !exhaustive

package testenv

const exhaustive = false
