#!/usr/bin/env bash
# `make arm`: the program for linux/arm64 runs under emulation: a node starts, takes a message, gives it to a consumer group and tells its life,
# from the embedded engine. The engine's own library for ARM comes from npm; this one is made of the last chDB for Python that other programs
# can load (arm/libchdb.c says how), because registries that have only Python's packages shall do for the test. It needs root on Debian.
set -euo pipefail
cd "$(dirname "$0")/../.."
test/scripts/deps.sh need root qemu-aarch64-static aarch64-linux-gnu-gcc arm64-libc arm64-binfmt ip

cache=${CONTRAIL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/contrail}/arm64-chdb-3.7.2
if [ ! -e "$cache/complete" ]; then
  rm -rf "$cache" && mkdir -p "$cache"
  python3 -m pip download --quiet --disable-pip-version-check --no-deps --platform manylinux2014_aarch64 --only-binary=:all: -d "$cache" chdb==3.7.2
  python3 - "$cache" <<'PY'
import glob, shutil, sys, zipfile
wheel, = glob.glob(sys.argv[1] + "/*.whl")
with zipfile.ZipFile(wheel) as files:
    for name in files.namelist():
        if name == "chdb/_chdb.abi3.so" or name.startswith("chdb.libs/lib"):
            with files.open(name) as a, open(sys.argv[1] + "/" + name.rsplit("/", 1)[1], "wb") as b:
                shutil.copyfileobj(a, b)
PY
  rm "$cache"/*.whl
  touch "$cache/complete"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
mkdir -p "$root"/{lib/aarch64-linux-gnu,usr/bin,proc,dev,sys,tmp,data,cache,new}
cp /usr/aarch64-linux-gnu/lib/*.so* "$root/lib/aarch64-linux-gnu/"
cp /usr/aarch64-linux-gnu/lib/ld-linux-aarch64.so.1 "$root/lib/"
cp "$cache"/*.so "$root/cache/"
GOARCH=arm64 CGO_ENABLED=0 ${GO:-go} build -o "$root/usr/bin/contrail" ./cmd/contrail

# What the module wants of Python, and what it does with Python at each statement: nothing happens there.
for file in "$root"/cache/*.so; do nm -D --undefined-only "$file"; done | grep -oE '\b_?Py[A-Za-z_0-9]+' | sort -u | while read -r name; do
  case $name in
    *_Type | PyExc_* | *Struct) echo "char ${name}[1024];" ;;
    *) echo "long $name(void) { return 0; }" ;;
  esac
done > "$work/python.c"
nm -D --defined-only "$root/cache/_chdb.abi3.so" | grep -oE '\b_ZN4CHDB16PythonTableCache\w+' | sed 's/.*/void &(void) {}/' >> "$work/python.c"
aarch64-linux-gnu-gcc -shared -fPIC -O1 -w -fno-builtin -static-libgcc -Wl,--disable-new-dtags,--allow-shlib-undefined -Wl,-rpath,'$ORIGIN' \
  -o "$root/cache/libchdb.so" test/scripts/arm/libchdb.c "$work/python.c" -L"$root/cache" -l:_chdb.abi3.so

# A network of its own, so that the usual ports are free; whatever is left ends with its process numbers.
unshare --mount --net --pid --fork --kill-child bash -euo pipefail -s "$root" <<'INSIDE'
root=$1
ip link set lo up
mount -t proc proc "$root/proc" && mount --rbind /dev "$root/dev" && mount --bind /sys "$root/sys"
export HOME=/tmp CONTRAIL_CACHE=/cache
contrail() { chroot "$root" /usr/bin/contrail "$@"; }
fail() { echo "make arm: $*" >&2; grep -v '? @' "$root/log" | tail -40 >&2; exit 1; }
until_says() { # PATTERN SECONDS COMMAND...: asks again until the answer has the pattern
  local pattern=$1 end=$((SECONDS + $2)); shift 2
  until "$@" > "$root/said" 2>&1 && grep -qE "$pattern" "$root/said"; do
    [ $SECONDS -lt $end ] || { cat "$root/said" >&2; fail "$* did not say $pattern"; }
    sleep 1
  done
}
: > "$root/log"
contrail engine add --unknown /cache/libchdb.so
chroot "$root" /usr/bin/contrail serve --dir /data >> "$root/log" 2>&1 &
until_says 'msg="ready' 120 cat "$root/log"
contrail topic create orders
id=$(contrail produce orders hello --key order-1 | cut -d' ' -f1)
until_says '^hello$' 60 contrail consume orders --group billing
until_says 'embedded engine is up' 180 cat "$root/log"
until_says '^now +consumed +.*billing' 300 contrail message show "$id"
cat "$root/said"
echo "the program for linux/arm64 works: $(chroot "$root" /usr/bin/contrail --version)"
kill %1
wait %1 || fail "the node did not end in good order"
INSIDE
