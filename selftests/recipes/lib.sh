# shellcheck shell=sh disable=SC2317 # functions are called by name
# SPDX-License-Identifier: GPL-2.0
#
# The tests of this directory run the manual's recipes as they are printed, and compare the output
# that a page shows. SHOW=1 prints all output.
#
# The test's shell is the workstation. It and the machines m1 to m5 and app1 each have their own
# network, /etc, /run and /var/lib. The programs in mocks/ stand in for ssh, systemd and apt, and
# all replicas run in userspace. scripts/packaging tests the real packages and units.

# The namespace of processes ends all daemons with the test.
if [ $$ != 1 ]; then
	isolated='unshare -rnmp --kill-child --mount-proc'
	$isolated ip link add name lan type bridge 2>/dev/null && exec $isolated sh "$0" "$@"
	echo '1..0 # SKIP this machine allows no namespaces with a bridge'
	exit 0
fi
USER_TEST=$(cd "${0%/*}/../.." && pwd) || exit 1
# shellcheck source=selftests/user/lib.sh
. "$USER_TEST/selftests/user/lib.sh"
system_path=$PATH:/usr/sbin
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"
# shellcheck source=selftests/user/libsteps.sh
. "$USER_TEST/selftests/user/libsteps.sh"

PATH=$USER_TEST/selftests/recipes/mocks:/run/programs:$bin/../etcd-3.5:$bin/../tools:$system_path
export MACHINES="$dir/machines" PBFT_BIN="$bin" HOME="$dir"
unset https_proxy HTTPS_PROXY HTTP_PROXY PBFT_CLUSTER PBFT_KEY
hosts='m1 m2 m3 m4 m5 app1' tap_longest_pause=95

# make_files NAME PROGRAMS: create a machine's directories, and a script that mounts them
make_files()
{
	root=$MACHINES/$1 packaged=$USER_TEST/scripts/packaging/systemd
	units=$root/etc/systemd/system
	mkdir -p "$units/pbft@r.service.d" "$root/run/systemd/system" "$root/var/lib" \
		"$root/var/backups" "$root/root"
	cp -R /etc/alternatives /etc/ld.so.cache "$root/etc"
	printf '%s:x:0:0::/:/bin/sh\n' root pbft >"$root/etc/passwd"
	printf '%s:x:0:\n' root pbft-tls >"$root/etc/group"
	echo 'hosts: files' >"$root/etc/nsswitch.conf"
	echo "$hosts" | awk '{ for (i = 1; i <= NF; i++) print "10.0.0." i, $i }
		END { print "127.0.0.1 localhost" }' >"$root/etc/hosts"
	cp "$packaged"/*.service "$units"
	sed -n '/^\[Service/,/^END/p' "$packaged/pbft-generator" >"$units/pbft@r.service.d/00.conf"
	ln -s "$2" "$root/run/programs"
	for path in etc run var/lib var/backups; do
		echo "mount -n --bind '$root/$path' /$path"
	done >"$root/mount"
}

# boot [PROGRAMS]: create all machines, with the programs of that directory
boot()
{
	{ ip link set lo up && ip link add name lan up type bridge &&
		ip address add 10.0.0.100/24 dev lan; } || bail "there is no network"
	number=0
	for host in $hosts; do
		number=$((number + 1))
		make_files "$host" "${1:-$bin}"
		unshare -nm sh -ec ". '$root/mount'; echo \$\$ >'$root/pid'; exec sleep infinity" &
		{ within 60 [ -s "$root/pid" ] &&
			ip link add name "$host" up master lan type veth peer name eth0 netns $! &&
			on "$host" "ip link set lo up && ip link set eth0 up &&
				ip address add 10.0.0.$number/24 dev eth0"; } || bail "$host does not start"
	done
	make_files workstation "${1:-$bin}"
	mkdir kpbft
	sh -e "$root/mount" || bail "the workstation has no directories"
}

on() { "$USER_TEST/selftests/recipes/mocks/ssh" "$@"; }

# make deb: create empty files with the names of the packages
make()
{
	version=$("$bin/pbftctl" --version | cut -d ' ' -f 2)
	[ "$*" = deb ] && mkdir -p build/deb &&
		touch "build/deb/kpbft-tools_$version-1_amd64.deb" "build/deb/kpbft-dkms_$version-1_all.deb"
}

last_words() { tail -n 5 "$MACHINES"/*/run/*.log; }

# through_gateway ARGUMENT...: run etcdctl on app1
through_gateway() { on app1 etcdctl --dial-timeout 120s --command-timeout 120s "$@"; }
greeting() { through_gateway get greeting --print-value-only; }
