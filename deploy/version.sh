#!/usr/bin/env bash
# Usage: version.sh [EXPECTED]
# Prints the version of this source, such as 0.7.0. It warns if its argument names another one.
set -euo pipefail
source=broker/base/release/release.go
version=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' "$(dirname "$0")/../$source")
if [ $# -gt 0 ] && [ "${1#v}" != "$version" ]; then
  echo "warning: this source is version $version, and the program will not report $1; to change the version, edit $source" >&2
fi
echo "$version"
