//go:build !linux

package engine

import (
	"context"
	"os"
	"syscall"
	"time"
)

func lowerPriority() error        { return nil }
func confine(ChildOptions) error  { return ErrPlatform }
func inUse(string) bool           { return false }
func grow(*os.File)               {}
func lowerMerges(context.Context) {}

func cpuWaits(int) map[string]time.Duration { return nil }

func childAttributes() *syscall.SysProcAttr { return nil }
