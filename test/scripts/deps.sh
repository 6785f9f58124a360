#!/usr/bin/env bash
# Usage: deps.sh check TIER      fails with a list of what the tier (test, integration or all) needs and is missing
#        deps.sh need TOOL...    does the same for single tools
#        deps.sh install TIER    installs the Debian packages that the tier is missing
#        deps.sh fetch DIR       installs the missing programs that conda-forge has into DIR/bin, if micromamba is there
#
# This is the only test script that changes the system, and only `install` does.
set -euo pipefail

test_tools=(go node npm)
integration_tools=("${test_tools[@]}" gcc libc6-dev javac mvn python3 chromium cjk-fonts prometheus promtool
  prometheus-alertmanager amtool shellcheck curl pgrep)
all_tools=("${integration_tools[@]}" root git ip nft mount mkfs.ext4 mkfs.btrfs mkfs.xfs openssl cargo helm kube-apiserver kubectl
  kube-controller-manager kube-proxy coredns etcd docker-compose weed nginx haproxy qemu-aarch64-static aarch64-linux-gnu-gcc arm64-libc arm64-binfmt cgroup-v1
  wine wine64 x86_64-w64-mingw32-ld windows-jdk micromamba)

# package prints the Debian package that provides a tool, or nothing if Debian has no suitable one.
package() {
  case $1 in
    root | go | node | npm | javac | mvn | python3 | cargo | helm | kube-* | coredns | kubectl | etcd | docker-compose | weed | arm64-binfmt | cgroup-v1 | windows-jdk | micromamba) ;;
    chromium) echo chromium-headless-shell ;;
    cjk-fonts) echo fonts-noto-cjk ;;
    promtool) echo prometheus ;;
    amtool) echo prometheus-alertmanager ;;
    pgrep) echo procps ;;
    ip | tc) echo iproute2 ;;
    nft) echo nftables ;;
    mkfs.ext4) echo e2fsprogs ;;
    mkfs.btrfs) echo btrfs-progs ;;
    mkfs.xfs) echo xfsprogs ;;
    qemu-aarch64-static) echo qemu-user-static ;;
    aarch64-linux-gnu-gcc) echo gcc-aarch64-linux-gnu ;;
    x86_64-w64-mingw32-ld) echo binutils-mingw-w64-x86-64 ;;
    arm64-libc) echo libc6-dev-arm64-cross ;;
    *) echo "$1" ;;
  esac
}

# conda_package prints the conda-forge package of a tool that Debian lacks, or nothing.
conda_package() {
  case $1 in
    helm) echo kubernetes-helm ;;
    kube-*) echo kubernetes-server ;;
    kubectl) echo kubernetes-client ;;
    etcd | coredns | docker-compose) echo "$1" ;;
    weed) echo seaweedfs ;;
  esac
}

advice() {
  case $1 in
    root) echo "run these tests as root" ;;
    go) echo "install Go 1.27" ;;
    node | npm) echo "install Node.js 26 or later" ;;
    javac) echo "install JDK 25 or later" ;;
    mvn) echo "install Maven 3.10 or later" ;;
    python3) echo "install Python 3.14 or later, with its module venv" ;;
    micromamba) echo "install micromamba" ;;
    arm64-binfmt) echo "run \`make test-deps TIER=all\` as root to register QEMU for arm64 programs" ;;
    cgroup-v1) echo "boot with systemd.unified_cgroup_hierarchy=0; the chaos tests limit disk, memory and CPU with it" ;;
    windows-jdk) echo "install micromamba, which downloads a JDK for Windows from conda-forge, or set WINDOWS_JDK to one" ;;
    cargo) echo "install Rust 1.100 or later with rustup" ;;
    helm | kube* | etcd | coredns | docker-compose | weed)
      echo "install micromamba, with which \`make test-all\` gets the conda-forge package $(conda_package "$1"), or put $1 on the PATH"
      ;;
    *) echo "install the Debian package $(package "$1"), or run \`make test-deps${tier_option:-}\` as root" ;;
  esac
}

# at_least VERSION COMMAND... succeeds if the first version number that the command prints is VERSION or a later one.
at_least() {
  local wanted=$1 printed
  shift
  printed=$("$@") || return 1
  [[ $printed =~ [0-9]+(\.[0-9]+)* ]] || return 1
  printf '%s\n' "$wanted" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet
}

present() {
  case $1 in
    root) [ "$(id -u)" = 0 ] ;;
    node) at_least 26 node --version ;;
    cargo) at_least 1.100 cargo --version ;;
    javac) at_least 25 javac -version ;;
    mvn) at_least 3.10 mvn --batch-mode --version ;;
    python3) at_least 3.14 python3 --version && python3 -c 'import venv, ensurepip' ;;
    cjk-fonts) [ -n "$(fc-list :lang=zh)" ] ;;
    libc6-dev) [ -e /usr/include/stdlib.h ] ;;
    arm64-binfmt) [ -e /proc/sys/fs/binfmt_misc/qemu-aarch64 ] ;;
    cgroup-v1) [ -e /sys/fs/cgroup/memory/tasks ] ;;
    arm64-libc) [ -e /usr/aarch64-linux-gnu/include/stdio.h ] ;;
    wine64) [ -e /usr/lib/wine/wine64 ] || command -v wine64 ;;
    windows-jdk) [ -n "${WINDOWS_JDK:-}" ] || command -v micromamba ;;
    go) command -v "${GO:-go}" ;;
    chromium) command -v "${CHROMIUM:-chromium-headless-shell}" || command -v "${CHROMIUM:-chromium}" ;;
    helm) command -v "${HELM:-helm}" ;;
    docker-compose) command -v "${COMPOSE:-docker-compose}" ;;
    weed) command -v "${WEED:-weed}" ;;
    *) command -v "$1" ;;
  esac > /dev/null 2>&1
}

check() {
  local tool status=0
  for tool in "$@"; do
    present "$tool" && continue
    echo "missing $tool: $(advice "$tool")" >&2
    status=1
  done
  return $status
}

# install installs the packages of the missing tools. It leaves installed packages and running services alone.
install() {
  local tool name packages=() services=()
  for tool in "$@"; do
    name=$(package "$tool")
    if [ -z "$name" ] || present "$tool"; then continue; fi
    packages+=("$name")
  done
  [ ${#packages[@]} -gt 0 ] || return 0
  if ! present root || ! present apt-get; then
    echo "installing ${packages[*]} needs root and apt-get" >&2
    exit 1
  fi
  # Debian starts these as services. The tests need only the programs, so stop them, but only if they are new:
  # neither the package nor a service of that name existed before.
  for name in prometheus prometheus-alertmanager nginx haproxy; do
    if [[ " ${packages[*]} " == *" $name "* ]] && ! dpkg -s $name > /dev/null 2>&1 && ! systemctl cat $name > /dev/null 2>&1; then
      services+=("$name")
    fi
  done
  echo "installing ${packages[*]}"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends --no-upgrade "${packages[@]}" > /dev/null
  if [ ${#services[@]} -gt 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now "${services[@]}"
  fi
}

# fetch DIR TOOL... installs the missing tools that conda-forge has. DIR/bin must be on the PATH.
fetch() {
  local directory=$1 tool name action=create packages=()
  shift
  for tool in "$@"; do
    name=$(conda_package "$tool")
    if [ -z "$name" ] || present "$tool"; then continue; fi
    packages+=("$name")
  done
  if [ ${#packages[@]} = 0 ] || ! present micromamba; then return 0; fi # check names what is missing
  mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
  if [ -d "$directory/conda-meta" ]; then action=install; fi
  echo "installing ${packages[*]} into $directory"
  micromamba $action --yes --quiet --prefix "$directory" --override-channels --channel conda-forge "${packages[@]}"
}

# register_arm64 lets the kernel run arm64 programs with QEMU. With systemd, installing the package has done this.
register_arm64() {
  local formats=/proc/sys/fs/binfmt_misc
  [ -e $formats/register ] || mount -t binfmt_misc none $formats
  [ -e $formats/qemu-aarch64 ] || cat /usr/lib/binfmt.d/qemu-aarch64.conf > $formats/register
}

usage() {
  sed -n '2,5s/^# //p' "$0" >&2
  exit 2
}

[ $# -ge 2 ] || usage
action=$1
shift
case $action:$1 in
  fetch:*) fetch "$1" "${all_tools[@]}"; exit ;;
  need:*) tools=("$@") tier_option=" TIER=all" ;;
  check:test | install:test) tools=("${test_tools[@]}") ;;
  check:integration | install:integration) tools=("${integration_tools[@]}") ;;
  check:all | install:all) tools=("${all_tools[@]}") tier_option=" TIER=all" ;;
  *) usage ;;
esac
if [ "$action" = install ]; then
  install "${tools[@]}"
  if [ "$1" = all ]; then register_arm64; fi
else
  check "${tools[@]}"
fi
