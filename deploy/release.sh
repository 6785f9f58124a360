#!/usr/bin/env bash
# Usage: release.sh [VERSION]
# Tags the current commit with the source's version, which must equal VERSION if that is given.
set -euo pipefail
cd "$(dirname "$0")/.."
version=v$(deploy/version.sh)
asked=${1:-$version}
[ "v${asked#v}" = "$version" ] || { echo "make release: this source is $version, not $asked; change broker/base/release/release.go first" >&2; exit 1; }
[ -z "$(git status --porcelain)" ] || { echo "make release: the working tree has uncommitted changes" >&2; git status --short | head >&2; exit 1; }
! git rev-parse -q --verify "refs/tags/$version" > /dev/null || { echo "make release: tag $version already exists" >&2; exit 1; }
git tag -a "$version" -m "Contrail $version"
echo "Tagged $version. To release it, run: git push origin $version"
