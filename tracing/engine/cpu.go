package engine

import (
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/klauspost/cpuid/v2"
)

// ErrOldCPU is wrapped by the error of CheckCPU.
var ErrOldCPU = errors.New("this CPU is too old for the embedded ClickHouse engine")

// neededInstructions are the extensions of x86-64 without which the published library exits as it is loaded.
var neededInstructions = []struct {
	name string
	id   cpuid.FeatureID
}{{"SSE3", cpuid.SSE3}, {"SSSE3", cpuid.SSSE3}, {"SSE4.1", cpuid.SSE4}, {"SSE4.2", cpuid.SSE42}, {"POPCNT", cpuid.POPCNT}}

// CheckCPU returns an error if this CPU cannot run the library that Fetch would return. Fetch does not check, because it
// may prepare an image for another machine.
func CheckCPU() error {
	if runtime.GOARCH != "amd64" {
		return nil
	}
	dir, _ := DefaultCacheDir() // Fetch reports the error
	return fetcher{artifact: published[runtime.GOARCH], dir: dir}.checkCPU(cpuid.CPU.Has)
}

func (f fetcher) checkCPU(has func(cpuid.FeatureID) bool) error {
	var missing []string
	for _, set := range neededInstructions {
		if !has(set.id) {
			missing = append(missing, set.name)
		}
	}
	ownLibrary := size(f.added()) > 0 // it may be built for older CPUs
	if len(missing) == 0 || ownLibrary {
		return nil
	}
	return fmt.Errorf("%w: it lacks %s; in a virtual machine, change the CPU type from kvm64 or qemu64 to host or x86-64-v2; "+
		"otherwise set trail.engine to a ClickHouse server or to off", ErrOldCPU, strings.Join(missing, ", "))
}
