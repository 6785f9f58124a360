package cli

import (
	"runtime/debug"
	"strings"
)

// Version and Revision identify the build. Only SetVersion changes them, before any command is built.
var Version, Revision = "dev", "unknown"

// SetVersion records the version that the linker has set. If it has set none, a build by go install has its module's version.
func SetVersion(linked string) {
	Version, Revision = linked, revision()
	if info, ok := debug.ReadBuildInfo(); ok && linked == "dev" && strings.HasPrefix(info.Main.Version, "v") {
		Version = info.Main.Version
	}
}

func revision() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value[:min(12, len(s.Value))]
			}
		}
	}
	return "unknown"
}
