#!/usr/bin/env bash
# Usage: [SYSTEMS="OS..."] dist.sh VERSION [ARCH...]
# Builds dist/contrail-VERSION-OS-ARCH.tar.gz, or .zip for Windows, which holds the binary, the deployment files and the manual.
# The default is linux, darwin and windows, each for amd64 and arm64.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1
shift
deploy/version.sh "$version" > /dev/null # another one only changes the names of the packages
[ $# -gt 0 ] || set -- amd64 arm64
read -ra systems <<< "${SYSTEMS:-linux darwin windows}"
for arch in "$@"; do
  case $arch in amd64 | arm64) ;; *) echo "make dist: invalid ARCH $arch: must be amd64 or arm64" >&2; exit 1 ;; esac
done
for os in "${systems[@]}"; do
  case $os in linux | darwin | windows) ;; *) echo "make dist: invalid SYSTEMS $os: must be linux, darwin or windows" >&2; exit 1 ;; esac
done

package() {
  local os=$1 arch=$2 name=contrail-$version-$1-$2
  rm -rf "dist/$name" "dist/$name.zip" && mkdir -p "dist/$name"
  # Linux keeps Go's default. With cgo, host names and users are looked up through the C library, as nsswitch.conf asks.
  local settings=("GOOS=$os" "GOARCH=$arch")
  if [ "$os" != linux ]; then settings+=(CGO_ENABLED=0); fi
  env "${settings[@]}" "${GO:-go}" build -o "dist/$name/" ./cmd/contrail
  # Include the files that the manual links to, at the same paths as in the repository.
  mkdir -p "dist/$name"/{deploy,ui/api,alerts/prometheus,dashboards}
  cp -r deploy/{compose,helm,prometheus,grafana} "dist/$name/deploy/"
  cp ui/api/openapi.json "dist/$name/ui/api/" && cp alerts/prometheus/*.yaml "dist/$name/alerts/prometheus/" && cp dashboards/*.json "dist/$name/dashboards/"
  cp -r LICENSE NOTICE README.md README.zh-CN.md ARCHITECTURE.md CHANGELOG.md docs "dist/$name/"
  rm "dist/$name/docs/embed.go"
  if [ "$os" = linux ]; then cp -r deploy/server/* "dist/$name/"; fi
  if [ "$os" = windows ]; then
    (cd dist && zip -qrX "$name.zip" "$name")
    echo "dist/$name.zip"
  else
    tar --owner=0 --group=0 --sort=name -C dist -czf "dist/$name.tar.gz" "$name"
    echo "dist/$name.tar.gz"
  fi
  rm -r "dist/$name"
}

for os in "${systems[@]}"; do
  if [ "$os" = windows ] && ! command -v zip > /dev/null; then
    echo "make dist: the packages for Windows need zip, which is not installed" >&2
    if [ -n "${SYSTEMS:-}" ]; then exit 1; fi # otherwise the caller may need only those for servers
    continue
  fi
  for arch in "$@"; do package "$os" "$arch"; done
done
