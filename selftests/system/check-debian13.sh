#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# check-debian13.sh [TEST...]: build and test the project on a fresh Debian 13.
#
# Bootstraps Debian 13 in build/debian13 from the mirror that apt uses on this machine, and copies
# the sources into it. There it runs deps.sh, builds everything, which must give no warning, runs
# the kselftests TEST... on the newest kernels of trixie-backports, with and without PREEMPT_RT, and
# runs `make demo` and `make deb`. A second run reuses the system and its build directory. Needs
# root, for chroot. The programs are built by Debian 13's own GCC, which has C23. Prints TAP.
#
# The steps are deps, build, kernel, demo and deb. STEPS selects some of them, as in STEPS="build
# kernel".
# shellcheck disable=SC2317 # check_logged calls the functions

set -u
cd "$(dirname "$0")/../.." || exit 1
root=$(realpath -m "${B:-build}/debian13")
logs=${B:-build}/check/debian13
tests=${*:-basic old_settings refusals config_roundtrip ipv6 null_service rotate_key gso encrypt client_memory}
. selftests/tap.sh

# inside COMMAND: run a shell command in the Debian 13 chroot. Its mounts belong to a private
# namespace, so they disappear when the command ends.
inside()
{
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount sh -ec '
		mount --rbind /dev "$1/dev"
		mount --rbind /proc "$1/proc"
		mount --rbind /sys "$1/sys"
		exec env -i PATH=/usr/sbin:/usr/bin HOME=/root CC=gcc-14 DEBIAN_FRONTEND=noninteractive \
			${http_proxy:+"http_proxy=$http_proxy"} ${ACCEL:+"ACCEL=$ACCEL"} \
			chroot "$1" sh -ec "cd /src; $2"' sh "$root" "$1"
}

bootstrap()
{
	[ ! -e "$root/bootstrapped" ] || return 0
	sources=$(scripts/debian-sources) || return 1
	mirror=${sources%% *}
	rm -rf --one-file-system "$root"
	unshare --mount debootstrap --variant=minbase trixie "$root" "$mirror" || return 1
	echo "deb $mirror trixie-backports main" >"$root/etc/apt/sources.list.d/backports.list"
	apt-config dump | grep -i '^Acquire::.*::Proxy' >"$root/etc/apt/apt.conf.d/90proxy"
	echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
	printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
	chmod 755 "$root/usr/sbin/policy-rc.d"
	cp /etc/hosts "$root/etc/hosts" && touch "$root/bootstrapped"
}

# tar preserves the files' times, so make rebuilds only what has changed.
copy_sources()
{
	mkdir -p "$root/src" &&
		find "$root/src" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} + &&
		tar -c Documentation Makefile README.md kmod scripts selftests uapi userspace |
		tar -xC "$root/src"
}

# newest_kernel FLAVOUR: print the version of its package in trixie-backports.
newest_kernel()
{
	inside "apt-get -q -y --no-install-recommends -t trixie-backports --dry-run \
		install linux-headers-$1-amd64" |
		sed -n "s/^Inst linux-headers-$1-amd64 .*(\([^ ]*\) .*/\1/p"
}

# Install the headers of the newest backports kernel by their versioned name. Upgrading the
# metapackage instead would keep the demo from booting Debian 13's own kernel.
install_backports_kernel()
{
	package=$(newest_kernel "$1")
	kernel=$(inside "apt-cache show linux-headers-$1-amd64=$package" |
		sed -n 's/^Depends:.*linux-headers-\([0-9][^ ,]*\).*/\1/p')
	inside "apt-get -q -y --no-install-recommends -t trixie-backports \
		install linux-headers-$kernel"
}

# run STEP: run one of the steps that STEPS can name.
run()
{
	case $1 in
	deps) check_logged "$logs/deps" "deps.sh installs what is needed" inside scripts/deps.sh ;;
	build)
		check_logged "$logs/build" "everything builds without a warning" \
			inside "make -s -j$(nproc) WERROR=1 all"
		;;
	kernel)
		for flavour in cloud rt; do
			check_logged "$logs/headers-$flavour" "trixie-backports has a kernel $flavour" \
				install_backports_kernel $flavour || return 1
			check_logged "$logs/kernel-$flavour" "Linux $kernel: $tests" \
				inside "KERNELS=$kernel selftests/system/check-kernels.sh $tests" || return 1
		done
		;;
	demo | deb) check_logged "$logs/$1" "make $1" inside "make $1" ;;
	*) check_logged "$logs/usage" "$1 is a step" false ;;
	esac
}

run_all()
{
	check_logged "$logs/bootstrap" "Debian 13 is bootstrapped" bootstrap &&
		check_logged "$logs/sources" "the sources are copied" copy_sources || return 1
	for name in ${STEPS:-deps build kernel demo deb}; do
		run "$name" || return 1
	done
}

[ "$(id -u)" -eq 0 ] || skip_all "debootstrap and chroot need root"
run_all
done_testing
