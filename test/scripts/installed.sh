#!/usr/bin/env bash
# `make installed`: the two ways to run it without a checkout. `go install` takes these files, tagged as a release, from a git server that
# is a folder; the package is unpacked. Each program then serves in an empty folder, with a home of its own, and the page shows what was sent.
set -euo pipefail
cd "$(dirname "$0")/../.."
go=${GO:-go}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
library=$(bin/contrail engine fetch)

version=$(deploy/version.sh)
git clone --quiet --no-tags . "$work/source"
export GIT_AUTHOR_NAME=check GIT_AUTHOR_EMAIL=check@localhost GIT_COMMITTER_NAME=check GIT_COMMITTER_EMAIL=check@localhost
# Uncommitted changes are tested too, as in every other stage.
git --git-dir "$work/source/.git" --work-tree . add --all
git -C "$work/source" commit --quiet --allow-empty --message "the files under test"
git -C "$work/source" reset --quiet --hard
"$work/source/deploy/release.sh"
git clone --quiet --bare "$work/source" "$work/contrail.git"
mkdir -p "$work/home"
git config --file "$work/home/.gitconfig" "url.file://$work/contrail.git.insteadOf" https://github.com/contrailmq/contrail
echo "go install github.com/contrailmq/contrail/cmd/contrail@v$version"
(
  known=$($go env GOMODCACHE)/cache/download proxy=$($go env GOPROXY) built=$($go env GOCACHE)
  cd "$work"
  HOME=$work/home GOPRIVATE=github.com/contrailmq GOPROXY="file://$known,$proxy" GOCACHE=$built GOMODCACHE=$work/modules GOBIN=$work/bin \
    GOFLAGS="-trimpath -modcacherw" $go install "github.com/contrailmq/contrail/cmd/contrail@v$version"
)

SYSTEMS=linux deploy/dist.sh "$version" "$($go env GOARCH)" > /dev/null
mkdir "$work/package" && tar xzf dist/contrail-"$version"-linux-*.tar.gz --strip-components 1 -C "$work/package" && rm dist/contrail-"$version"-linux-*.tar.gz

for program in "$work/bin/contrail" "$work/package/contrail"; do
  printed=$("$program" --version)
  [[ "$printed " == "contrail version $version "* ]] || { echo "make installed: $program printed: $printed" >&2; exit 1; }
  # A network of its own, so that the usual ports are free.
  test/scripts/ownnet.sh env -i PATH="$PATH" HOME="$(mktemp -d -p "$work")" bash -euo pipefail -s "$program" "$library" "$(mktemp -d -p "$work")" "$PWD" <<'INSIDE'
program=$1 library=$2 checkout=$4 # which has the browser's driver
cd "$3"
fail() { echo "make installed: $*" >&2; tail -40 log >&2; exit 1; }
until_says() { # PATTERN COMMAND...: asks again until the answer has the pattern
  local pattern=$1 end=$((SECONDS + 120)); shift
  until "$@" 2>&1 | grep "$pattern" > /dev/null; do
    [ $SECONDS -lt $end ] || fail "$* did not say $pattern"
    sleep 0.5
  done
}
"$program" engine add "$library" > /dev/null # as on a machine without a way to the registry
"$program" serve > log 2>&1 &
until_says 'msg="ready' cat log
"$program" topic create parcels > /dev/null
id=$("$program" produce parcels hello --key parcel-1 | cut -d' ' -f1)
until_says "$id" "$program" message search --key parcel-1
# An order that has no key is found by the number in its body.
id=$("$program" produce parcels '{"orderId":"SO-20270105-0042"}' | cut -d' ' -f1)
until_says "$id" "$program" explain SO-20270105-0042
(cd "$checkout/ui/web" && BASE_URL=http://127.0.0.1:8080 node e2e/opens.mjs /topics parcels < /dev/null) || fail "the page does not show the topic"
kill %1
wait %1 || fail "it did not end in good order"
echo "$program serves, explains an order without a key, and its page shows the topic"
INSIDE
done
