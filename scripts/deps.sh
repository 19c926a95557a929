#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# deps.sh [--versions] [GROUP...]: install the Debian packages this project needs.
#
#   build   libraries for the userspace programs, which also need GCC 16
#   kmod    kernel headers for the module
#   vm      QEMU, a kernel image and what goes into a test VM
#   kernels the source and tools to build debug kernels; see kernels/build.sh
#   static  the static checkers
#   fuzz    clang and its sanitizers
#   go      Go and its libraries for transparency logs, which verify receipts
#   model   the model checker spin
#   redis   what Redis' own tests need
#   alerts  Prometheus, for the test of the alerts; Debian also starts it as a service
#   ssh     the client, and a library of the server, for the test of pbft-compare
#   archives LMDB's tools, for the soak and the scripts in selftests/released
#   filesystems the tools of XFS and Btrfs, for the test of journals there
#   install what the tests of DKMS and package installation need
#   deb     the tools that build Debian packages
#   image   buildah, for `make image`
#   containers what the test of the image and the Kubernetes manifest needs
#   torture what `make torture` needs
#   arm64   a cross compiler and QEMU, for check-arm64
#   debian13 debootstrap, for check-debian13
#   bench   what the benchmarks need
#   peers   etcd and the load generator h2load, for bench-peers
#   etcd    etcd, its Go tests and Patroni, for the long tests of pbft-etcd
#   profile perf, for bench-profile
#   tracing perf and bpftrace, for check-tracing
#   docs    Sphinx and mandoc, for htmldocs
#   editor  bear, for compile_commands.json
#   units   what the tests without the module need: torture, and clients for the gateways
#   check   what `make check` needs: units, kmod and vm
#
# The default groups are build, kmod and vm. The script is quiet, and quick if nothing is
# missing. Without root it prints the command to run, and fails. With --versions it installs
# nothing, and prints the versions of the packages that are installed.

set -e
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)

build='gcc make libc6-dev libnl-3-dev libnl-genl-3-dev liblmdb-dev libssl-dev libjson-c-dev
	libinih-dev libblkid-dev libseccomp-dev libnghttp2-dev libprotobuf-c-dev protobuf-c-compiler
	libhttp-parser-dev pkg-config'
kmod='gcc make kmod linux-headers-cloud-amd64'
# The kernel image itself is unpacked, not installed: see vm/fetch-kernel.
vm='qemu-system-x86 busybox-static iproute2 kmod xz-utils zstd lz4 dash bash coreutils
	e2fsprogs dmsetup mount python3 gcc libc6-dev'
# The kernel's lib.mk installs with rsync, and its ynl needs these Python packages.
vm="$vm rsync python3-yaml python3-jsonschema"
kernels='linux-source gcc make patch flex bison bc libelf-dev libssl-dev xz-utils kmod'
static="$kernels sparse coccinelle libpython3-dev clang lld llvm shellcheck perl flake8 mypy
	python3-yaml python3-sphinx lua-check"
install='dkms openssl lintian mmdebstrap'
deb="$build build-essential debhelper dh-dkms dh-python dpkg-dev python3"
image='buildah binutils'
containers="$build $image bubblewrap dnsmasq-base etcd-server etcd-client iproute2 util-linux mount
	openssl curl python3 git skopeo docker-registry nftables"
torture="$build python3 python3-etcd3 iproute2 util-linux mount git"
arm64='clang-22 gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-system-arm mmdebstrap'
docs='python3-sphinx python3-myst-parser mandoc'
bench='valgrind gnuplot-nox python3 time'
peers='etcd-server nghttp2-client busybox-static'
etcd='etcd-server etcd-client golang-go golang-etcd-server-dev python3-etcd3 patroni python3-etcd
	postgresql openssl curl'
profile='linux-perf'
tracing='linux-perf bpftrace'
# The tests use g++ for libpbft's headers, zsh for shell completion, redis-server and clients for the
# gateways, tshark for the dissector, nftables for NAT, curl and the Prometheus client for the
# metrics, and valgrind to count instructions.
units="$torture g++ zsh redis-tools python3-redis libhiredis-dev tshark curl openssl procps xz-utils
	redis-server python3-prometheus-client python3-yaml etcd-client python3-etcd3 python3-etcd3gw python3-h2
	nftables valgrind python3-eventlet python3-gevent"

usage()
{
	sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
}

wanted='' kernel='' promtool='' versions=''
if [ "${1-}" = --versions ]; then
	versions=yes
	shift
fi
[ $# -gt 0 ] || set -- build kmod vm
for group; do
	case $group in
	build) wanted="$wanted $build" ;;
	kmod) wanted="$wanted $kmod" ;;
	vm) wanted="$wanted $vm $kmod" kernel=yes ;;
	kernels) wanted="$wanted $kernels" ;;
	static) wanted="$wanted $static $kmod" ;;
	fuzz) wanted="$wanted clang-22 llvm-22 libclang-rt-22-dev python3 xz-utils" ;;
	go) wanted="$wanted golang-go golang-golang-x-mod-dev" ;;
	model) wanted="$wanted spin gcc libc6-dev" ;;
	redis) wanted="$wanted tcl dpkg-dev" ;;
	alerts) wanted="$wanted prometheus" ;;
	ssh) wanted="$wanted openssh-client libwrap0" ;;
	filesystems) wanted="$wanted xfsprogs btrfs-progs" ;;
	archives) wanted="$wanted lmdb-utils" ;;
	install) wanted="$wanted $install $kmod" ;;
	deb) wanted="$wanted $deb" ;;
	image) wanted="$wanted $image" ;;
	containers) wanted="$wanted $containers" ;;
	torture) wanted="$wanted $torture" ;;
	arm64) wanted="$wanted $arm64" ;;
	debian13) wanted="$wanted debootstrap" ;;
	bench) wanted="$wanted $bench" ;;
	peers) wanted="$wanted $peers" ;;
	etcd) wanted="$wanted $etcd" ;;
	profile) wanted="$wanted $profile" ;;
	tracing) wanted="$wanted $tracing" ;;
	docs) wanted="$wanted $docs" ;;
	editor) wanted="$wanted bear" ;;
	units) wanted="$wanted $units" promtool=yes ;;
	check) wanted="$wanted $units $kmod $vm" kernel=yes promtool=yes ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
done

if ! command -v dpkg-query >/dev/null; then
	echo "deps.sh: not a Debian system; install the like of: $wanted" >&2
	exit 1
fi

if [ -n "$versions" ]; then
	# shellcheck disable=SC2086 # a list of packages
	exec dpkg-query -W $wanted
fi

# List the missing packages. A virtual package such as pkg-config counts as installed if an
# installed package provides it.
missing=$(dpkg-query -W -f '${db:Status-Status} ${Package}, ${Provides}\n' 2>/dev/null |
	awk -v wanted="$wanted" '
	$1 == "installed" {
		sub(/^installed /, "")
		n = split($0, names, /, */)
		for (i = 1; i <= n; i++) {
			sub(/[ :].*/, "", names[i])
			have[names[i]] = 1
		}
	}
	END {
		n = split(wanted, list, /[ \t\n]+/)
		for (i = 1; i <= n; i++)
			if (list[i] != "" && !(list[i] in have) && !seen[list[i]]++)
				printf "%s ", list[i]
	}')

if [ -n "$missing" ]; then
	if [ "$(id -u)" -ne 0 ]; then
		echo "deps.sh: missing packages; as root run:" >&2
		echo "  apt-get update && apt-get install --no-install-recommends $missing" >&2
		exit 1
	fi
	log=$(mktemp)
	trap 'rm -f "$log"' EXIT
	export DEBIAN_FRONTEND=noninteractive
	echo "deps.sh: installing $missing"
	# shellcheck disable=SC2086 # a list of packages
	if ! { timeout 600 apt-get -q update &&
	       timeout 1800 apt-get -q -y --no-install-recommends install $missing; } \
	     >"$log" 2>&1; then
		tail -n 20 "$log" >&2
		echo "deps.sh: apt-get failed" >&2
		exit 1
	fi
fi

[ -z "$promtool" ] || "$here/fetch-promtool" || echo "deps.sh: no promtool: its test is skipped" >&2
[ -n "$kernel" ] || exit 0
"$here/vm/fetch-kernel" && exit 0
# The kernel could not be fetched. apt's package lists may be stale, so update them and retry.
[ "$(id -u)" -eq 0 ] && timeout 600 apt-get -qq update && "$here/vm/fetch-kernel"
