#!/usr/bin/env bash
# Usage: platforms.sh [OS/ARCH...]
#
# Compiles, links and vets contrail for each platform that `make dist` builds, except this machine's, which `make lint` covers.
# To save time, the compiler does not optimize, and go vet checks only the packages whose files differ from those on this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
go=${GO:-go}
[ $# -gt 0 ] || set -- {linux,darwin,windows}/{amd64,arm64}
export CGO_ENABLED=0
unoptimized='-gcflags=all=-N -l -dwarf=false'

# files prints each of the program's own packages with its source files.
files() {
  "$go" list -deps -f '{{if and .Module .Module.Main}}{{.ImportPath}} {{.GoFiles}} {{.SFiles}}{{end}}' ./cmd/contrail | sort
}

here=$(files)
for target in "$@"; do
  if [ "$target" = "$("$go" env GOHOSTOS)/$("$go" env GOHOSTARCH)" ]; then
    echo "$target is this machine's platform, which make lint checks"
    continue
  fi
  (
    export GOOS=${target%/*} GOARCH=${target#*/}
    started=$SECONDS
    "$go" build "$unoptimized" -ldflags='-s -w' -o /dev/null ./cmd/contrail
    mapfile -t differing < <(comm -13 <(echo "$here") <(files) | cut -d' ' -f1)
    "$go" vet "$unoptimized" "${differing[@]}"
    echo "$target compiles, and go vet passes ${#differing[@]} packages ($((SECONDS - started)) s)"
  )
done
