#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster that begins with a snapshot of a real etcd has that etcd's keys and leases.
# shellcheck disable=SC2317,SC2119 # called by name; no options
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/etcd/lib.sh
. "$USER_TEST/selftests/etcd/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

at() { etcdctl --dial-timeout 120s --command-timeout 120s --endpoints "$@"; }
old() { at "$etcd" "$@" >out 2>&1 || bail "etcd refuses $1: $(tail -n 1 out)"; }
new() { at "$endpoint" "$@"; }
quiet() { "$@" >out; }
keys() { at "$1" get --prefix '' -w fields | sed 1,4d; }
same() { keys "$etcd" >old && keys "$endpoint" | cmp - old; }
# Revisions differ from the first write on.
same_values() { at "$etcd" get --prefix '' >old && new get --prefix '' | cmp - old; }
both() { old "$@" && new "$@" >out; }
letters() { head -c "$2" /dev/zero | tr '\0' "$1"; }
grant() { old lease grant "$1" && cut -d ' ' -f 2 out; }
revision() { at "$1" get none -w fields | sed -n 's/^"Revision" : //p'; }
is_gone() { new get "$1" >out && [ ! -s out ]; }
ends_compacted() { timeout 120 etcdctl --endpoints "$endpoint" watch a --rev "$1" 2>&1 | grep -q compacted; }
puts() { echo && seq -f "put $1%g x" "$2" && echo && echo; }
id_of() { pbftctl snapshot verify "$1" 2>err | grep '^snapshot '; }
# refused FILE CAUSE: init names the cause, and creates nothing
refused() { exits 1 "$2" pbftctl init "$(machine 0)" -o refused --from "$1" && [ ! -e refused ]; }
# damage FILE OFFSET: write a copy with one wrong byte to the file "damaged"
damage() { cp "$1" damaged && printf '\252' | dd of=damaged bs=1 seek="$2" conv=notrunc 2>/dev/null; }
# shorten FILE COUNT: write a copy without a checksum to "damaged", in which the page of the key
# many500 has COUNT records
shorten()
{
	head -c -32 "$1" >damaged
	grep -abo many500 "$1" | while IFS=: read -r offset _; do
		printf '%b' "\\0$2" | dd of=damaged bs=1 seek=$((offset / 4096 * 4096 + 10)) conv=notrunc 2>/dev/null
	done
}

skip_without "${ETCD:-etcd}" etcdctl curl
start_etcd --max-request-bytes 3000000 --max-txn-ops 1024
old snapshot save empty.db
ctl snapshot verify --json empty.db
check "an empty etcd has no keys" grep -q '"etcd_keys": 0' out

lease=$(grant 3000) long=$(letters k 1200)
puts many 1000 | old txn
for n in 1 2 3; do old put a $n && old put again $n && old del again; done
old put again 4 && old put "$(printf '\377')" '' && old put leased 1 --lease "$lease"
for key in "$(letters k 500)" "$(letters k 501)" "${long}a" "${long}b" "$(letters k 4096)"; do
	old put "$key" long --lease "$lease"
done
head -c 1500000 /dev/urandom | old put large
head -c 60000 /dev/urandom | old put "${long}c"
old put "$(letters x 4097)" 1 && old snapshot save long-key.db && old del --prefix x
letters v 1600000 | old put huge && old snapshot save long-value.db && old del huge
old user add alice:secret && old role add readers
old compact "$(($(revision "$etcd") - 3))"
old del many7
old snapshot save etcd.db
last=$(revision "$etcd")

check "a key that is too long is named" refused long-key.db 'key of 4097 bytes.*"xxx'
check "so is the key of a value that is too large" refused long-value.db 'value of 1600000.*"huge"'
for offset in 40 4140 20000 $(($(wc -c <etcd.db) - 1)); do
	damage etcd.db "$offset"
	cmp -s damaged etcd.db || check "damage at byte $offset is refused" refused damaged 'is damaged'
done
for size in 30 100 8192 -4096 -1; do
	head -c $size etcd.db >damaged
	check "a file that is cut at byte $size is refused" refused damaged truncated
done
shorten etcd.db 0
check "without a checksum, a page that has lost all records is refused" refused damaged 'is malformed'
shorten long-key.db 1
check "so is a gap in the history" refused damaged 'revision 2 is missing'
head -c -32 etcd.db | LC_ALL=C sed s/lease/leasd/g >damaged
check "and a file without the bucket of the leases" refused damaged 'bucket "lease"'
check "a pipe is refused" exits 1 'save it in a file' sh -c 'cat etcd.db | pbftctl snapshot verify -'
check "the database of a running member is refused" refused etcd.data/member/snap/db 'in use'

init_cluster --from etcd.db
check "no cluster confirms such a snapshot" \
	exits 1 'snapshot of etcd' pbftctl snapshot verify etcd.db -c app/cluster.conf -k app/client.key
for n in 0 1 2 3; do join_machine $n --restore etcd.db || bail "machine $n cannot join"; done
ctl snapshot verify etcd.db
check "verify warns of users and roles" grep -q 'users and roles are not imported' err
check "it counts the keys" grep -q "revision $last, with 1010 keys and 1 leases" out
endpoint=127.0.1.1:$port
pbft-etcd -c app/cluster.conf -k app/client.key -l "$endpoint" --timeout 120 --max-txn-ops 2000 2>log.gateway &
pids="$pids $!"
logs gateway listening || bail "the gateway does not start"
check "keys have their values, revisions, versions and leases" same
new lease timetolive "$lease" --keys >out
check "the lease has its TTL and its keys" grep -q 'TTL(3000s).*leased' out
for start in 2 $((last + 1)) $((last + 2)); do
	check "a watch from revision $start ends as compacted" ends_compacted $start
done
printf 'mod("a") = "%s"\n\nput a 4\n\n\n' "$(sed -n '/"Key" : "a"/{n;n;s/.* : //p}' old)" >request
new txn <request >out && old txn <request
check "an old revision of a key still works in a comparison" same_values
check "the store's revision has risen" [ "$(revision "$endpoint")" -gt "$last" ]
check "an old watch still ends as compacted" ends_compacted $((last + 2))
both put "${long}d" 1 && both del "${long}a" && both del large && both lease revoke "$lease"
check "writes and a revocation change the imported keys as in etcd" same_values
puts more 1024 >request
new txn <request >out && old txn <request
check "a transaction may have 1024 requests" same_values
puts more 1025 >request
check "but no more" fails_with 'too many operations' new txn <request
check "the cluster's own snapshot finds no damage" ctl snapshot save m0 own

keys "$etcd" >lasting
old put brief 1 --lease "$(grant 10)"
kill "$etcd_pid" && within 120 gone "$etcd_pid"
check "a stopped member's database is a snapshot too" [ -n "$(id_of etcd.data/member/snap/db)" ]
check "it gets a warning that it has no checksum" grep -q checksum err
restore etcd.data/member/snap/db --unconfirmed
pbft-etcd -c app/cluster.conf -k cluster/client.key -l "127.0.1.2:$port" --timeout 120 2>log.second &
pids="$pids $!" endpoint=127.0.1.2:$port
logs second listening || bail "the gateway does not start"
check "an imported lease expires" within 120 is_gone brief
keys "$endpoint" >imported
check "the other keys of the stopped member remain" cmp lasting imported

# ---- an etcd with authentication, an alarm, and the leases of two applications

rm -r etcd.data
start_etcd
shop=$(grant 3000) bank=$(grant 3000) unused=$(grant 3000)
old put /shop/session open --lease "$shop" && old put /bank/lock held --lease "$bank"
old user add root:secret && old user grant-role root root && old auth enable
old --user root:secret snapshot save auth.db
old --user root:secret auth disable
curl -sf --noproxy '*' "http://$etcd/v3/maintenance/alarm" -d '{"action":"ACTIVATE","memberID":1,"alarm":"CORRUPT"}' >out ||
	bail "etcd raises no alarm"
kill "$etcd_pid" && within 120 gone "$etcd_pid"
cp etcd.data/member/snap/db corrupt.db

restores() { pbftctl snapshot restore -c cluster/cluster.conf --db "by-hand.$1" "$@" >out; }
check "init stops at authentication" refused auth.db 'authentication.*--without-auth'
check "and at an alarm of corruption" refused corrupt.db 'CORRUPT.*--ignore-alarm'
check "restore stops at both" exits 1 without-auth restores auth.db --ignore-alarm
check "each needs its own option" exits 1 ignore-alarm restores corrupt.db --without-auth
check "with which it goes on" exits 0 CORRUPT restores corrupt.db --ignore-alarm
check "verify tells of the decision in advance" quiet exits 0 without-auth pbftctl snapshot verify auth.db

restore auth.db --without-auth --unconfirmed
{ ctl apply allow shop write /shop/ allow shop read /bank/ && ctl invite shop --client --role shop &&
	ctl join cluster/shop.bundle --dir shop; } || bail "no role: $(cat err)"
pbft-etcd -c shop/cluster.conf -k shop/client.key -l "127.0.1.3:$port" --timeout 120 2>log.third &
pids="$pids $!" endpoint=127.0.1.3:$port
logs third listening || bail "the gateway does not start"
check "a role renews the imported lease of its keys" quiet new lease keep-alive --once "$shop"
check "and uses one without keys" quiet new put /shop/lock held --lease "$unused"
check_is "it lists only these" "$(new lease list | sed 1d | sort)" "$(printf '%s\n' "$shop" "$unused" | sort)"
check "another application's lease is not renewed" fails_with 'not found' new lease keep-alive --once "$bank"
check "nor revoked" fails_with 'not found' new lease revoke "$bank"
check "its own is" quiet new lease revoke "$shop"
done_testing
