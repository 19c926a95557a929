#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Endpoints that are host names, addresses that change under them, and replicas behind NAT.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

export LD_PRELOAD="$USER_TEST/build/bin/fake-hosts.so" FAKE_HOSTS="$dir/hosts"
[ -f "$LD_PRELOAD" ] || bail "$LD_PRELOAD is not built"
: >hosts

# place NETWORK MACHINE...: make only these machines' names resolve, with rN.test at the address
# 127.0.NETWORK.(N + 1)
place()
{
	network=$1
	shift
	for m; do echo "127.0.$network.$((m + 1)) r$m.test"; done >hosts
}

# cluster_at ENDPOINT...: remove all state, and write a cluster file with these four endpoints
cluster_at()
{
	rm -rf keys db.* journal.* conf.*
	ctl genconf --replica "0=$1,1=$2,2=$3,3=$4" --clients 100-103 --keys keys \
		--set Window=16 --set CheckpointInterval=8 >cluster.conf
}

# shellcheck disable=SC2317 # called by check
refused() { ! cluster_at "$1" b:1 c:1 d:1 2>out && grep -q "$2" out; }
check "a mistyped address is not taken for a name" refused 10.0.0:1 "not a numeric"
check "a hexadecimal address is not taken for a name" refused 0x7f000001:1 "not a numeric"
check "a host name with invalid characters is refused" refused a/b:1 "a host name has"
check "names are compared without case" refused B:1 "same Endpoint"
check "a host name in brackets counts as IPv6" refused '[a]:1' "different families"

# ---- a cluster without administrators, whose replicas have one port and different host names
cluster_at "r0.test:$port" "r1.test:$port" "r2.test:$port" "r3.test:$port" || bail "genconf failed"
seconds=1 kv 100 get k 2>out
check "a client reports a name that does not resolve" grep -q "cannot resolve r0.test" out
place 1 0 1 2 3
for m in 0 1 2 3; do boot $m --genesis; done
check "replicas whose endpoints are host names serve a client" kv 100 put k 1
all_ready
ctl syncconf ./db.0 cluster.conf >out 2>&1 && [ ! -s out ]
ok $? "syncconf finds nothing to change"

# shellcheck disable=SC2317 # called by check
sends_to() { ctl show ./db.0 | grep -qwF "$1"; }
for m in 1 2 3; do logs 0 "r$m.test, resolves to" || bail "replica 0 does not resolve r$m.test"; done
sed "s/r2.test:$port/unknown.test:$((port + 1))/" cluster.conf >other.conf
ctl syncconf ./db.0 other.conf >out 2>&1
check "syncconf warns of a name that does not resolve" grep -q "cannot resolve unknown.test" out
check "syncconf combines the address in use with the new port" sends_to "127.0.1.3:$((port + 1))"
sed "s/r2.test:/unknown.test:/" cluster.conf >conf.0
ctl reload ./db.0 >out
check "reload keeps the address of a name that does not resolve" sends_to "127.0.1.3:$port"
check "the daemon warns of that name" logs 0 "cannot resolve unknown.test"
check "the daemon keeps the address after its own lookup fails" sends_to "127.0.1.3:$port"
check "the warning says that the address is kept" grep -q "unknown.test.*stays in use" log.0
cp cluster.conf conf.0

mkfifo records
kv 101 -q load - <records &
loader=$!
pids="$pids $loader"
exec 3>records
halt TERM 0 1 2 3
place 2 0 1
for m in 0 1; do boot $m 3>&-; done
check "a replica starts although names do not resolve" logs 0 "cannot resolve r3.test"
place 2 0 1 2 3
for m in 2 3; do boot $m 3>&-; done
printf 'moved\t2\n' >&3
exec 3>&-
check "a running client finds the cluster at its new addresses" wait $loader
check "the daemon logs the new address" logs 0 "replica 3, r3.test, resolves to 127.0.2.4:$port"

halt TERM 2 3
sed 's/^127.0.2.4 /127.0.3.4 /' hosts >moved && cat moved >hosts
boot 3
check "running replicas follow a peer that has moved" [ "$(kv 100 get moved)" = 2 ]
sed 's/^127.0.2.3 /hang /' hosts >moved && cat moved >hosts
halt TERM 0
boot 0
check "a lookup that hangs blocks neither a daemon nor a client" kv 100 put k 2
stop_all

# ---- administrators change an address to a name, and add a standby by name
cluster_at "$(address 0)" "$(address 1)" "$(address 2)" "$(address 3)" && found
printf '127.0.0.1 r1.test\n127.0.0.2 r4.test\n' >hosts
for m in 0 1 2 3; do boot $m --genesis; done
members >/dev/null || bail "the members are not in the log"
# shellcheck disable=SC2046 # the arguments of a step
check "a standby is added by name" change $(new_machine 4 | sed "s/127.0.0.2:$port/r4.test:$((port + 5))/")
boot 4
check "a voter moves to a name on the same port, and the standby votes" \
	change move 1 "r1.test:$((port + 1))" replace 3 4
halt TERM 2 3
check "the moved voter and the former standby take part in a quorum" kv 100 put k 3
members >out
check "the member list shows the host names" [ "$(grep -c 'r[14].test:' out)" = 2 ]
stop_all

# ---- a replica behind NAT, which listens on another address than its endpoint
unset LD_PRELOAD
"$bin/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db x --listen r0.test 2>out
check "--listen refuses a host name" grep -q "numeric address" out
cluster_at "$(address 0)" "$(address 1)" "$(address 2)" "127.0.9.9:$((port + 9))"
"$bin/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db x --listen '[::]' 2>out
check "--listen refuses an address of another family" grep -q "different address families" out
# Add the NAT rule only if the test has its own network namespace, so that the host is not changed.
echo "no network namespace" >out
if [ "$(readlink /proc/self/ns/net)" = "$(readlink "/proc/$PPID/ns/net")" ] ||
	[ "$(ip -o link show up | wc -l)" != 1 ] ||
	! PATH=$PATH:/usr/sbin nft -f - 2>out <<EOF; then
table ip nat {
	chain out {
		type nat hook output priority -100
		ip daddr 127.0.9.9 udp dport $((port + 9)) dnat to $(address 3)
	}
}
EOF
	skip "a replica behind NAT votes" "no NAT here: $(head -n 1 out)"
	done_testing
fi
for m in 0 1; do boot $m --genesis; done
boot 3 --genesis --listen "$(address 3)"
check "a replica behind NAT votes" kv 100 put k 4
done_testing
