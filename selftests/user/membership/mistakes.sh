#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A newcomer's mistakes with pbftctl get their cause and a remedy. No replica runs.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

PATH=$bin:$PATH
unset PBFT_CLUSTER PBFT_KEY
[ ! -e /etc/pbft ] || skip_all "this machine has /etc/pbft"

# says STATUS PATTERN ARGUMENT...: pbftctl exits with this status and this message
says()
{
	status=$1 pattern=$2
	shift 2
	exits "$status" "$pattern" pbftctl "$@" >out </dev/null
	ok $? "pbftctl $*"
	[ -z "${SHOW-}" ] || sed 's/^/# /' err
}
lacks() { ! grep -q -e "$1" err; }

says 2 'no cluster file.*where pbftctl init' members
says 2 'did you mean "doctor"' docter
says 2 'did you mean "snapshot"' snap
says 2 'unknown command xyz; .*pbftctl help' xyz
says 2 'pbftctl cluster' status
says 2 'pbftctl cluster' endpoint health
says 2 'pbftctl members' member list
says 2 'invite MACHINE --add' member add m5
says 2 'pbftctl --version' version
says 2 'pbft-kv' put key value
says 2 'pbftctl apply remove VOTER' remove m4
says 2 'options follow the command' -c cluster.conf members
says 2 'did you mean "--timeout"' members --timout 1
says 2 'too many arguments: list' members list
check "pbft-etcd --metrics" exits 2 listen-metrics pbft-etcd --metrics 127.0.0.1:1
check "pbft-redis --port" exits 2 'have --listen' pbft-redis --port 1
check "pbft-redis --requirepass" exits 2 'any password' pbft-redis --requirepass secret
says 2 'members" shows the roles' roles
says 2 'such as --voting' wait r
check "the help begins with everyday commands" \
	[ "$(pbftctl help | grep ':$' | sed -n '1p; $p' | tr -d '\n')" = 'Look at the cluster:Set up by hand:' ]

says 2 'loopback.*10.0.0.2.*name each' init 127.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4
says 2 'localhost.*loopback' init 10.0.0.1 10.0.0.2 10.0.0.3 localhost
says 2 'loopback' init '[fd00::1]' '[fd00::2]' '[::1]' '[fd00::4]'
pbftctl init localhost 127.0.0.2 127.0.0.3 127.0.0.4 -o local >out
ok $? "localhost goes with 127.0.0.2"
says 1 'root@m1.*host name' init root@m1 m2 m3 m4
says 2 'a URL: give only the host' init http://m1:2380 m2 m3 m4
says 2 'follows --set' init m1 m2 m3 m4 Timeout=1s
says 1 'four machines.*FaultModel' init m1 m2 m3
says 1 'same Endpoint.*each machine once' init m1 m1 m2 m3
says 1 'did you mean "Timeout"' init m1 m2 m3 m4 --set Timout=1s
says 2 '/PATH.so.*absolute' init m1 m2 m3 m4 --service x.so
says 2 'without exec:' init m1 m2 m3 m4 --service exec:/opt/x.so
says 2 'mvcc .*etcd' init m1 m2 m3 m4 --service etcd
check "a refused init leaves no directory" [ ! -e cluster ]
pbftctl init m1 m2 m3 m4 -o named >out && pbftctl init m1 m2 m3 m4 -o own --service /none/x.so >out
says 1 'cluster/m1.bundle' join m1 --dir m1
says 1 'not a bundle.*init or invite' join named/cluster.conf --dir m1
says 0 'x.so does not exist: install' join own/m1.bundle --dir own/m1

machines="127.0.0.1:$port 127.0.0.2:$port 127.0.0.3:$port 127.0.0.3:$((port + 1)) localhost:$((port + 2))"
# shellcheck disable=SC2086 # words
pbftctl init $machines >out || bail "init fails"
says 1 'new directory.*invite and apply' init m1 m2 m3 m4
says 3 'no answer\|time' members --timeout 0.1
says 1 'needs a client.key' members -k cluster/admin.key
says 1 'client.key of that cluster' members -k named/client.key
says 1 'a directory; name the file in it' members -c cluster
says 1 'a bundle.*pbftctl join' members -c cluster/clients.bundle
says 1 'a bundle.*pbftctl join' members -k cluster/clients.bundle
says 1 'a bundle.*pbftctl join' apply rekey -k cluster/clients.bundle
check "pbft-kv -c BUNDLE" exits 2 'a bundle.*pbftctl join' pbft-kv -c cluster/clients.bundle get key
says 1 'a cluster file follows -c' doctor cluster/cluster.conf
says 2 'needs --client' invite app --role web

check "a machine's name stands for its id" [ "$(pbftctl change remove localhost | tail -n 1)" = 'remove 4' ]
check "so does an endpoint" [ "$(pbftctl change weigh "127.0.0.3:$port" 1 | tail -n 1)" = 'weigh 2 1' ]
check "a new endpoint gets the default port" \
	[ "$(pbftctl change move 127.0.0.2 127.0.0.9 | tail -n 1)" = 'move 1 127.0.0.9:7000' ]
pbftctl genkey new.key
check "a standby of the same change has a name too" [ "$(pbftctl change standby 127.0.0.2:9 \
	"$(pbftctl pubkey new.key)" "$(pbftctl pubkey --sign new.key)" add 127.0.0.2 | tail -n 1)" = 'add 5' ]
check "pbftd --self takes a machine" exits 2 'neither the id nor the machine' \
	pbftd -u -c cluster/cluster.conf -k new.key --db db --self m9
says 1 'several replicas.*give one' change remove 127.0.0.3
says 1 'neither the id nor the machine.*members' change remove m9
says 1 'invite MACHINE' change add m9
says 1 'no replica 9.*members' change remove 9
says 1 'not a standby.*remove' change forget localhost
says 1 'at least 4 voters.*--replace' change remove 3 remove 4
says 2 'did you mean "revoke"' change revok 100
says 2 'allow ROLE' change grant web /web/
says 2 '"set Retain=1h"' change Retain=1h
says 2 'as one word' change set Retain 1h
says 1 'did you mean "Window"' change set Windw=128
says 1 'write it as Retain' change set retain=24h
says 1 'forever' change set Retain=7
says 1 'such as 500ms' change set Timeout=1000
says 2 'ROLE read|write PREFIX' change allow web rw
says 1 'allow ROLE read|write PREFIX' change allow web /web/ write
says 2 'disallow takes only ROLE PREFIX' change disallow web write /web/
says 2 'rekey takes no argument' change rekey now
says 1 'share ROLE PERCENT, and 100 lifts' change share web 0
says 2 'share ROLE 100' change unshare web
says 1 'pbftctl pubkey new.key' change client 110 new.key
says 1 'invite NAME --client' change client web "$(pbftctl pubkey new.key)"
says 2 'needs quotes' change allow web read -- *
says 1 'pbftctl apply takes steps' submit rekey
says 1 'not a change.*pbftctl change' sign cluster/cluster.conf
pbftctl change rekey | pbftctl sign - -k cluster/admin.key >signed 2>err
check "sign passes a change through a pipe" sh -c 'pbftctl sign signed | grep -q "can be submitted"'
check "a share with a percent sign is described" \
	sh -c 'pbftctl change share web 5% | pbftctl sign - 2>&1 | grep -q "share of 5% of the"'
check "and so is its end" sh -c 'pbftctl change share web 100 | pbftctl sign - 2>&1 | grep -q "no limit"'
mv cluster/admin.key .
says 2 "no administrator's key.*init" apply rekey

says 2 "replica's name before the file.*snapshot save r" snapshot save backup --stopped
says 1 'ssh 127.0.0.2 pbftctl snapshot save r - >FILE' snapshot save 127.0.0.2 backup
says 2 'save, verify or restore' snapshot status
says 2 'did you mean "restore"' snapshot restor
says 2 'init MACHINE... --from' snapshot restore backup
if [ ! -d /sys/module/pbft ]; then
	says 1 'ssh localhost pbftctl step-down r' step-down 4
	for command in top show step-down monitor 'down r' 'recover r' 'compact r' 'wait r --voting'; do
		# shellcheck disable=SC2086 # words
		says 1 "^pbftctl [a-z-]*: this command runs on a replica's machine" $command
		check "it does not blame the module" lacks module
	done
	says 1 'kernel.*module' up r
fi
done_testing
