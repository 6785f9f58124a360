//go:build !linux

package enginetest

import "github.com/contrailmq/contrail/tracing/engine"

func openLibrary(string) (uintptr, error) { return 0, engine.ErrPlatform }
