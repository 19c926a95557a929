#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Databases and journals of released versions must open with all their data. A daemon refuses those
# of an older cluster version, which are then converted by the command that it has printed.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libconvert.sh
. "$USER_TEST/selftests/user/libconvert.sh"

stored()
{
	"$bin/pbftd" --dump-records --db "$1" >records && [ -s records ]
}

replayed() { grep -q 'journal in mode sync: [1-9][0-9]* records replayed' "log.$1"; }

top=$dir

# unpack ARCHIVE: enter_archive, with the test's own ports in here.conf
unpack()
{
	enter_archive "$1"
	# Change the ports, which may be in use if the test has no private network.
	sed "s/:27700\$/:$port/; s/:27701\$/:$((port + 1))/; s/:27702\$/:$((port + 2))/
		s/:27703\$/:$((port + 3))/" cluster.conf >here.conf
	conf=here.conf client_conf=here.conf
}

# upgrade OTHERS OPTION...: convert the cluster, if its version needs that, by the command that a
# daemon with these options prints. OTHERS are the databases and journals of the other replicas.
upgrade()
{
	others=$1
	shift
	case $version in *-version[6-9]) return ;; esac
	check "$version: a daemon refuses the files, and changes nothing" \
		refuses 3 ': pbft-convert -c ' timeout 120 "$bin/pbftd" --userspace --exit-final "$@"
	printed=$(sed -n "s|.*: \(pbft-convert .*\)\[DB JOURNAL\]\.\.\.\$|\1$others|p" "$err")
	check "$version: the command in its message converts them" converts_by "$printed"
}

converts_by() { PATH=$bin:$PATH sh -c "$1" >"$out" && grep -q 'cluster is converted' "$out"; }

# upgrade_stored [OPTION...]: the same for the files of make.sh
upgrade_stored()
{
	upgrade 'db1 j1 db2 j2 db3 j3' -c "$conf" -k keys/replica-0.key --db db0 --journal j0 "$@"
}

# start_stored [OPTION...]: start four replicas on the unpacked databases and journals
start_stored()
{
	for i in 0 1 2 3; do
		ln -s db$i db.$i
		start $i --journal j$i "$@"
	done
}

stop_stored()
{
	for i in 0 1 2 3; do check "$version: journal $i was read" within 60 replayed $i; done
	stop_all
}

for archive in "$USER_TEST"/selftests/released/cluster-*.tar.xz; do
	unpack "$archive"
	upgrade_stored
	for i in 0 1 2 3; do
		check "$version: the records of database $i can be read" stored db$i
	done
	start_stored
	kv 100 -0 dump >dump.now
	check "$version: the cluster has all that was stored" cmp dump.expected dump.now
	check "$version: the cluster stores a new value" kv 101 put after upgrade
	check "$version: the new value can be read" [ "$(kv 102 get after)" = upgrade ]
	stop_stored
	check "$version: a journal can be verified" "$bin/pbftctl" journal verify j1
	check "$version: a database can be verified" "$bin/pbftd" --dump-head --check --db db1
done

is_full() { ! kv 100 put more "$(printf %050000d 0)" 2>err && grep -q full err; }

# The store limit that the voters agreed on must survive. Replica 0 restarts with the larger default
# --map-size, and its single vote must not raise the limit.
for archive in "$USER_TEST"/selftests/released/limit-*.tar.xz; do
	unpack "$archive"
	upgrade_stored --map-size 1M
	check "$version: that command has the daemon's --map-size" [ -z "${printed##*--map-size 1048576 *}" ]
	for i in 0 1 2 3; do ln -s db$i db.$i; done
	start 0 --journal j0
	for i in 1 2 3; do start $i --journal j$i --map-size 1M; done
	kv 100 -0 dump >dump.now
	check "$version: the cluster has all that was stored" cmp dump.expected dump.now
	check "$version: a replica takes the limit from its state" \
		within 60 grep -q 'agreed on a store limit of 1048576 bytes' log.0
	check "$version: the store is still full" is_full
	stop_stored
done

for archive in "$USER_TEST"/selftests/released/service-*.tar.xz; do
	if ! command -v python3 >/dev/null; then
		skip "$(basename "$archive")" "there is no python3"
		continue
	fi
	unpack "$archive"
	upgrade_stored --service exec:./service --service-time 1min --service-memory 2G
	start_stored --service exec:./service
	check "$version: the counter service continues from its stored counts" \
		[ "$(kv 100 call 'counter 0') $(kv 101 call 'counter 3') $(kv 102 call last)" = '22 23 2' ]
	stop_stored
	check "$version: a database can be verified" \
		"$bin/pbftd" --dump-head --check --db db1 --service exec:./service
done

for archive in "$USER_TEST"/selftests/released/members-*.tar.xz; do
	if ss -Hlntu | grep -q ':2770[0-3] '; then
		skip "$(basename "$archive")" "its ports are in its state, and in use here"
		continue
	fi
	unpack "$archive"
	conf=cluster.conf
	cp cluster.conf here.conf
	upgrade_stored
	start_stored
	kv 100 -0 dump >dump.now
	check "$version: a client follows the epoch certificates and reads all stored data" \
		cmp dump.expected dump.now
	check "$version: a change that was signed with that release is accepted" \
		"$bin/pbftctl" submit next -c here.conf -k keys/client-101.key
	stop_stored
done

# counted FILE: print how many requests of open clients this dump of the quotas counts in total
counted() { awk '$1 == "relay" { sum += $4 } END { print sum + 0 }' "$1"; }

for archive in "$USER_TEST"/selftests/released/open-*.tar.xz; do
	unpack "$archive"
	upgrade_stored
	[ -f allowances.expected ] || echo 'refills 0' >allowances.expected
	"$bin/open-request-table" db1 --quotas >quotas.now
	check "$version: the quotas are read as they were stored" cmp allowances.expected quotas.now
	start_stored
	check "$version: an open client can update its stored key" \
		"$bin/pbft-kv" -q -c here.conf -t 300 --open -k open.key cas count 70 71
	caught_up
	stop_stored
	"$bin/open-request-table" db0 >requests.now
	check "$version: the request table has all its old requests and the new one" \
		[ "$(sed '$d' requests.now)" = "$(cat book.expected)" ]
	"$bin/open-request-table" db0 --quotas >quotas.now
	check "$version: the quotas have counted the new request" \
		[ "$(counted quotas.now)" -gt "$(counted allowances.expected)" ]
done

has_expired() { ! kv 100 get expires >/dev/null 2>&1; }

for archive in "$USER_TEST"/selftests/released/mvcc-*.tar.xz; do
	unpack "$archive"
	upgrade_stored --service mvcc
	"$bin/pbftd" --dump-records --db db1 >records 2>err
	check "$version: a dump of a database names its lease" grep -q '"kept" loses its lease' err
	start_stored --service mvcc
	kv 100 --json watch '' --prefix --rev 30 --count "$(wc -l <events.expected)" >events.now
	check "$version: a watch returns the stored events" cmp events.expected events.now
	kv 100 --json range key/ --prefix --rev 33 >range.now
	check "$version: an old revision can be read" cmp range.expected range.now
	check "$version: a lease expires" within 300 has_expired
	check "$version: the key of the other lease is kept" [ "$(kv 100 get kept)" = 1 ]
	stop_stored
	check "$version: a database can be verified" \
		"$bin/pbftd" --dump-head --check --db db1 --service mvcc
done

for archive in "$USER_TEST"/selftests/released/version-*.tar.xz; do
	if ! command -v python3 >/dev/null; then
		skip "$(basename "$archive")" "there is no python3"
		continue
	fi
	unpack "$archive"
	upgrade_stored --service exec:./service --next-service exec:./next
	# Only replica 0 gets both versions of the service, so the voters cannot vote for the switch
	# again. It must be stored in the released state.
	for i in 0 1 2 3; do ln -s db$i db.$i; done
	start 0 --journal j0 --service exec:./service --next-service exec:./next
	for i in 1 2 3; do start $i --journal j$i --service exec:./next; done
	check "$version: the service has its second version" [ "$(kv 100 call counter)" = 2000 ]
	stop_stored
done

# The file of a new cluster must say whether that encrypts.
restore()
{
	sed 's/^\[Cluster\]$/&\nEncrypt = no/' cluster.conf >new.conf &&
		"$bin/pbftctl" snapshot restore backup --unconfirmed -c new.conf --db "$1" --json >restored.json
}

id_in() { sed -n 's/.*"id": *"\([0-9a-f]*\)".*/\1/p' "$1"; }
has_id() { [ -n "$(id_in saved.json)" ] && [ "$(id_in restored.json)" = "$(id_in saved.json)" ]; }

for archive in "$USER_TEST"/selftests/released/snapshot-*.tar.xz; do
	unpack "$archive"
	check "$version: the snapshot can be restored" restore db
	check "$version: the snapshot's id is unchanged" has_id
	"$bin/pbftd" --dump-records --check --db db >records.now
	check "$version: the restored database has all records" cmp records.expected records.now
done

for archive in "$USER_TEST"/selftests/released/origin-*.tar.xz; do
	unpack "$archive"
	upgrade_stored
	rm -r db3
	restore db3 || bail "$version: the snapshot cannot be restored"
	start_stored
	kv 100 -0 dump >dump.now
	check "$version: the cluster has all that was stored" cmp dump.expected dump.now
	check "$version: a replica that is restored again joins the others" \
		within 120 at_least 3 last_exec "$(sed -n 's/.*after batch \([0-9]*\).*/\1/p' "$out")"
	stop_stored
done

for archive in "$USER_TEST"/selftests/released/bundle-*.tar.xz; do
	if ss -Hlntu | grep -q ':2770[0-3] '; then
		skip "$(basename "$archive")" "its ports are in its bundles, and in use here"
		continue
	fi
	mkdir "$top/bundle"
	cd "$top/bundle" || bail "no directory"
	tar -xJf "$archive" || bail "$archive cannot be unpacked"
	for i in 0 1 2 3; do
		"$bin/pbftctl" join "bundles/127.0.0.1_2770$i.bundle" --userspace --dir m$i >run.$i
		PATH=$bin:$PATH sh -c "exec $(cat run.$i) --journal-size 16M" >log.$i 2>&1 &
		pids="$pids $!"
	done
	"$bin/pbftctl" join bundles/clients.bundle --dir c >/dev/null
	check "$(basename "$archive" .tar.xz): the bundles form a working cluster" \
		"$bin/pbft-kv" -q -c c/cluster.conf -k c/client.key -t 120 put greeting hello
	stop_all
	rm -r "$top/bundle"
done

operator() { "$bin/pbft-kv" -c "$client_conf" -k cluster/client.key -t 120 "$@"; }
tenant() { "$bin/pbft-kv" -c "$client_conf" -k tenant/client.key -t 120 "$@"; }

# check_roles NAME: start the machines m0 to m3, and look for all that make-roles.sh has stored
check_roles()
{
	for i in 0 1 2 3; do
		"$bin/pbftd" --userspace -c m$i/r.conf -k m$i/r.key --db m$i/r/db --journal m$i/r/journal \
			--journal-size 16M --service mvcc --retain 1h >log.$i 2>&1 &
		pids="$pids $!"
	done
	operator --json range '' --prefix >range.now
	check "$1: the long keys exist, and the deleted ones do not" cmp range.expected range.now
	check_is "$1: the large deletion is finished" "$(tenant watch own/many/ --prefix --count 1400 \
		--rev "$(cat deleted-at)" | sort -u | grep -c "^$(cat deleted-at).delete")" 1400
	case $1 in roles-version[345]*) ;; *)
		"$bin/pbftctl" members -c "$client_conf" -k cluster/client.key --timeout 120 >roles
		check "$1: the role has its share" grep -q 'share  *50 percent' roles ;;
	esac
	check "$1: the history stays compacted" exits 1 compacted operator get --rev 2 secret
	check_is "$1: the role may read" "$(tenant get shared/a)" 2
	check "$1: the role may not write there" exits 3 'permission denied' tenant put shared/a 3
	check_is "$1: the role has only its own lease" "$(tenant lease list)" "$(cat lease.tenant)"
	tenant lease revoke "$(cat lease.tenant)" && tenant list own/leased/ >keys && [ ! -s keys ]
	ok $? "$1: the lease's long key ends with it"
	# Two replicas were killed, and execute batches again that the others have stored.
	for i in $(seq 16); do operator -q put own/more "$i"; done
	stop_all
	check "$1: no replica's state differs" [ -z "$(grep -e contradictory -e differ log.?)" ]
}

for archive in "$USER_TEST"/selftests/released/roles-*.tar.xz; do
	version=$(basename "$archive" .tar.xz)
	if ss -Hlntu | grep -q ':2770[0-3] '; then
		skip "$version" "its ports are in its state, and in use here"
		continue
	fi
	enter_archive "$archive"
	upgrade "$(printf 'm%s/r/db m%s/r/journal ' 1 1 2 2 3 3)" -c m0/r.conf -k m0/r.key \
		--db m0/r/db --journal m0/r/journal --service mvcc
	"$bin/pbftd" --dump-records --check --json --db m0/r/db >records 2>err
	check_is "$version: a dump omits the keys of the unfinished deletion" "$(wc -l <records)" \
		"$(wc -l <range.expected)"
	client_conf=cluster/cluster.conf
	check_roles "$version"
	rm -r m0 m1 m2 m3
	for i in 0 1 2 3; do
		"$bin/pbftctl" join "rescued/127.0.0.1_2770$i.bundle" --userspace --dir m$i \
			--restore backup >out || bail "$version: the snapshot cannot be restored"
	done
	client_conf=rescued/cluster.conf
	check_roles "$version, restored"
done

listens() { grep -q listening gateway.log; }

for archive in "$USER_TEST"/selftests/released/redis-*.tar.xz; do
	if ! command -v redis-cli >/dev/null; then
		skip "$(basename "$archive")" "there is no redis-cli: package redis-tools"
		continue
	fi
	unpack "$archive"
	upgrade_stored --service redis
	start_stored --service redis
	"$bin/pbft-redis" -c here.conf -k keys/client-100.key -l ./gateway 2>gateway.log &
	gateway=$!
	within 60 listens || bail "pbft-redis does not listen: $(cat gateway.log)"
	"$USER_TEST/selftests/released/redis-dump.sh" ./gateway >dump.now
	check "$version: Redis clients find all that was stored" cmp dump.expected dump.now
	kill $gateway
	stop_stored
	check "$version: a database can be verified" \
		"$bin/pbftd" --dump-head --check --db db1 --service redis
done
done_testing
