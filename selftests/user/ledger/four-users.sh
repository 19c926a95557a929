#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Four users who cannot read each other's directories found a cluster. Under load they replace a
# machine and admit a client. Then they agree on a restore.
# shellcheck disable=SC2317 # functions are called by name

# The user namespace of lib.sh would have only one user.
if [ -z "${USER_TEST-}" ] && unshare -n setpriv --reuid 61001 true 2>/dev/null; then
	USER_TEST=$(cd "${0%/*}/../../.." && pwd) OTHER_USERS=yes \
		exec unshare -n sh -c 'ip link set lo up; exec sh "$@"' sh "$0"
fi
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
[ -n "${OTHER_USERS-}" ] || skip_all "only root can act as other users"

names='acme birch cedar delta'
chmod 755 . && mkdir bin && mkdir -m 1777 mail && cp "$bin/pbftd" "$bin/pbftctl" "$bin/pbft-kv" bin
PATH=$dir/bin:$PATH
uid=61000
for name in $names shop; do
	uid=$((uid + 1))
	mkdir -m 700 "$name" && chown $uid "$name"
done

become() { cd "$1" && shift && exec setpriv --reuid "$(stat -c %u .)" --regid 61000 --clear-groups "$@"; }
as() { (become "$@") >out 2>err; }
send() { as "$1" install -m 644 "$2" "../mail/${3:-$2}"; }
address() { echo "127.0.0.$1:$port"; }
must() { "$@" || bail "$*: $(cat err)"; }

# start_machine NAME NUMBER
start_machine()
{
	must as "$1" pbftctl join "cluster/127.0.0.$2_$port.bundle" --userspace --dir "m$2"
	command=$(cat out)
	(become "$1" sh -c "exec $command --journal-size 16M") >"log.$2" 2>&1 &
	pids="$pids $!"
	echo $! >"pid.$2"
}

# approve NAME SIGNER...: they sign copies of the change that NAME has proposed, and NAME submits those
approve()
{
	proposer=$1
	shift
	change=$(cd "$proposer" && echo change-*)
	must send "$proposer" "$change"
	for signer; do
		must as "$signer" cp "../mail/$change" copy
		must as "$signer" pbftctl sign copy -k cluster/admin.key
		cp out "shown.$signer"
		must send "$signer" copy "$change.$signer"
	done
	# shellcheck disable=SC2046 # no name has a space
	as "$proposer" pbftctl submit $(printf "../mail/$change.%s " "$@") && rm "$proposer/$change"
}

n=0
for name in $names; do
	n=$((n + 1))
	must as "$name" pbftctl card "$name" "$(address $n)"
	must send "$name" "$name.card"
done
must as delta sh -c 'pbftctl init ../mail/*.card --set Window=16 --set CheckpointInterval=8'
must send delta founding.conf
must as acme pbftctl check ../mail/founding.conf
fingerprint=$(sed -n 's/^fingerprint  *//p' out)
n=0
for name in $names; do
	must as "$name" pbftctl join ../mail/founding.conf --fingerprint "$fingerprint"
	start_machine "$name" $((n += 1))
done
check "the cluster answers" as acme pbft-kv -t 120 put /acme/first 1 || bail "$(tail -n 3 log.1)"
check "no user can read another's keys" sh -c "! (cd acme && setpriv --reuid 61001 cat ../birch/cluster/admin.key) 2>err"
as birch pbftctl members --json
check "members shows the fingerprint" grep -q "$fingerprint" out

# shellcheck disable=SC2016 # for the inner shell
(become acme sh -c 'n=0; while [ ! -e ../mail/enough ]; do
	n=$((n + 1)); pbft-kv -t 120 put /acme/load/$n $n || exit; printf "/acme/load/$n\t$n\n"; done') >acked 2>load.err &
load=$!
pids="$pids $load"

must as cedar pbftctl card cedar "$(address 5)"
as cedar pbftctl invite cedar.card --replace "$(address 3)"
check_is "one party cannot replace its machine alone" $? 4
check "two more sign side by side" approve cedar acme birch
check "they have seen whose machine it is" grep -q cedar shown.acme
must as cedar pbftctl join cluster/cluster.conf --fingerprint "$fingerprint"
start_machine cedar 5
has_voter() { as delta pbftctl members && grep -q '^epoch 2' out; }
check "the new machine becomes a voter" within 180 has_voter
kill "$(cat pid.3)"

as acme pbftctl apply client 200 "$(pbftctl genkey | pbftctl pubkey)"
check "a change that the replicas would refuse is not passed around" grep -q 'refused: the cluster has roles' err
# This card has the name and the client's key of birch, and another administrator.
mkdir forger && cp birch/cluster/client.key forger && (umask 077 && pbftctl genkey >forger/admin.key)
pbftctl card birch "$(address 6)" -o forger >out && cp birch.card mail/forged.card
as acme pbftctl invite ../mail/forged.card --replace "$(address 2)"
check "a card cannot take another's name" grep -q 'may be forged' err

must as shop pbftctl card shop
must send shop shop.card
as birch pbftctl invite ../mail/shop.card --client
check "a client is admitted by its card" approve birch cedar delta
must send birch cluster/cluster.conf cluster.conf
wrong=$(printf '%064d' 1)
sed "s/$fingerprint/$wrong/" mail/cluster.conf >mail/claim.conf
as shop pbftctl join ../mail/claim.conf --fingerprint "$wrong"
check "it refuses a file that only claims a fingerprint" grep -q 'no chain of rosters leads' err
check "it joins with the true one" as shop pbftctl join ../mail/cluster.conf --fingerprint "$fingerprint"
check "and is told the present role of each client" \
	sh -c 'grep -q "shop.*has the role shop" out && ! grep -q "write everything" out'
check "it writes its own keys" as shop pbft-kv -t 120 put /shop/order 1
as shop pbft-kv -t 120 put /acme/first 2
check "and no others" grep -q 'permission denied' err

: >mail/enough
check "no write has failed" wait $load
cp acked mail
check "none of the $(wc -l <acked) is lost" as delta pbft-kv -t 120 verify ../mail/acked
must as shop sh -c 'pbft-kv -t 120 receipt /acme/first | cat'
cp out proof
check "the founding file verifies a receipt" sh -c 'pbftctl verify proof -c mail/founding.conf | grep -q "^author  *acme "'

must as acme pbftctl snapshot save backup
must send acme backup
for name in $names; do
	must as "$name" sh -c "mv cluster cluster.old && rm ./*.card ../mail/$name.card"
	must as "$name" pbftctl card "$name" "$name.example"
	must send "$name" "$name.card" "$name.new"
done
must as delta sh -c 'pbftctl init ../mail/*.new --from ../mail/backup -o ../mail/restored.conf && chmod 644 ../mail/restored.conf'
must as birch pbftctl check ../mail/restored.conf
fingerprint=$(sed -n 's/^fingerprint  *//p' out)
as birch pbftctl join ../mail/restored.conf --fingerprint "$fingerprint"
check "nobody joins a restore without seeing the snapshot's roles" grep -q 'name that file by --restore' err
must as cedar pbftctl snapshot save other -c cluster.old/cluster.conf -k cluster.old/client.key
as cedar pbftctl check ../mail/restored.conf --restore other
check "another snapshot cannot stand in for it" grep -q 'but the cluster begins with snapshot' err
as birch pbftctl join ../mail/restored.conf --fingerprint "$fingerprint" --restore ../mail/backup
check "join shows a rule that only the snapshot has" grep -q 'write  */shop/' out
leaked() { cat ./*/cluster*/*.key ./*/m?/*.key | grep -qrFf - mail; }
check "no private key has been in the mail" eval '! leaked'
done_testing
