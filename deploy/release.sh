#!/usr/bin/env bash
# `make release VERSION=v1.2.3` tags the current commit.
set -euo pipefail
cd "$(dirname "$0")/.."
version=${1:-}
[[ $version =~ ^v[01]\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]] || { echo "make release: invalid VERSION \"$version\": must look like v1.2.3" >&2; exit 1; }
[ -z "$(git status --porcelain)" ] || { echo "make release: the working tree has uncommitted changes" >&2; git status --short | head >&2; exit 1; }
! git rev-parse -q --verify "refs/tags/$version" > /dev/null || { echo "make release: tag $version already exists" >&2; exit 1; }
git tag -a "$version" -m "Contrail $version"
echo "Tagged $version. To release it, run: git push origin $version"
