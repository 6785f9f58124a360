package engine

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/klauspost/cpuid/v2"
)

func TestCheckCPU(t *testing.T) {
	f := fetcher{artifact: published["amd64"], dir: t.TempDir()}
	kvm64 := func(id cpuid.FeatureID) bool { return id == cpuid.SSE3 }
	if err := f.checkCPU(kvm64); !errors.Is(err, ErrOldCPU) || !strings.Contains(err.Error(), "SSE4.2") {
		t.Errorf("kvm64: got %v, want ErrOldCPU with the missing instructions", err)
	}
	if err := f.checkCPU(func(id cpuid.FeatureID) bool { return id != cpuid.AVX && id != cpuid.AVX2 }); err != nil {
		t.Errorf("without AVX: %v", err)
	}
	if err := os.WriteFile(f.added(), []byte("library"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := f.checkCPU(kvm64); err != nil {
		t.Errorf("kvm64 with the user's own library: %v", err)
	}
}
