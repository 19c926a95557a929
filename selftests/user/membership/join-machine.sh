#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl join on a machine with a small disk, and with the bundle of another machine.

if [ -z "${OWN_MACHINE-}" ]; then
	unshare -rmn true 2>/dev/null && OWN_MACHINE=1 exec unshare -rmn sh "$0"
	echo '1..0 # SKIP this machine allows no namespaces'
	exit 0
fi
ip link set lo up
USER_TEST=$(cd "${0%/*}/../../.." && pwd) || exit 1
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

{ mkdir m0 && mount -t tmpfs -o size=64M,mode=700 disk m0; } || bail "there is no tmpfs"
trap 'umount -l "$dir/m0"; finish' EXIT
init() { rm -rf cluster && ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" "$@"; }

init
check "join names the journal's size, and a window that fits the disk" \
	exits 1 'takes 2[0-9][0-9] MB.*64 MB free.*--set Window=32 ' pbftctl join "$(bundle 0)" --dir m0
check_is "and has changed nothing" "$(ls -A m0)" ''

init --set Window=32
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n || bail "machine $n cannot join"
done
for n in 1 2 3; do run $n --journal-size 32M; done
run 0 --journal-size 100M
check "a daemon says what lowers its journal" logs 0 'takes 100 MB.*--journal-size 3[0-9]M is enough'
within 120 gone "$(cat pid.0)"
check_is "and does not blame its new database" "$(grep -c 'free pages' log.0)" 0
sh -c "exec $(cat command.0)" >log.0 2>&1 &
pids="$pids $!"
check "with that window, the default journal fits" votes 0

# This machine is m2.
printf '192.0.2.%s m%s\n' 1 1 2 2 3 3 4 4 5 5 >hosts
{ mount --bind hosts /etc/hosts && ip address add 192.0.2.2/32 dev lo; } || bail "there is no m2"
for prefix in m 192.0.2.; do
	rm -rf cluster own nat
	ctl init ${prefix}1 ${prefix}2 ${prefix}3 ${prefix}4 --set Window=16
	check "the bundle of ${prefix}1 is refused on ${prefix}2" \
		exits 1 "for ${prefix}1:7000, but this machine is ${prefix}2:7000.*private key" \
		pbftctl join cluster/${prefix}1.bundle --dir own
	ctl join cluster/${prefix}2.bundle --dir own && [ ! -s err ]
	ok $? "its own bundle then gets no warning" err
	ctl join cluster/${prefix}1.bundle --dir nat --listen 0.0.0.0 && [ ! -s err ]
	ok $? "nor does another with --listen" err
done
ctl init m1 m3 m4 m5 --set Window=16 -o others
check "a machine without a member's address may be behind NAT, and is warned" \
	exits 0 'warning: this bundle is for m1:7000' pbftctl join others/m1.bundle --dir outside
done_testing
