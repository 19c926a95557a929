#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The log and receipts: authors, roles, large values, changes of members, and a lying replica.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

alice() { pbft-kv -c alice/cluster.conf -k alice/client.key -t 120 "$@"; }
verifies() { ctl verify "$1" -c first.conf; }
shows() { grep -q -e "$1" out; }
proves() { alice receipt "$1" >proof && verifies proof; }
py()
{
	PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$USER_TEST/userspace/python LD_LIBRARY_PATH=$USER_TEST/build/lib \
		MALLOC_PERTURB_=165 python3 "$@"
}

init_cluster
cp cluster/cluster.conf first.conf
for n in 0 1 2; do join_machine $n; done
pbftctl join "$(bundle 3)" --userspace --dir m3 | sed "s|^[^ ]*pbftd|$bin/byzantine-pbftd|" >command.3
run 3
{ app put secret 1 && ctl apply allow teller write /bank/ && ctl invite alice --client --role teller &&
	ctl join cluster/alice.bundle --dir alice; } || bail "there is no client alice: $(cat err)"
logs 3 Byzantine || bail "replica 3 does not lie"

alice put /bank/a 1 && alice del /bank/a >/dev/null && alice put '/bank/b	%*' "$(printf 'two\n\033lines')"
alice log >./log 2>err
check_is "the log has a role's own changes, with keys as text" "$(cut -f 4- log | xargs -d '\n')" \
	'alice	put	/bank/a alice	delete	/bank/a alice	put	/bank/b\t%*'
check_is "--rev sets its start" "$(alice log --rev "$(tail -n 1 log | cut -f 1)" 2>err)" "$(tail -n 1 log)"
alice log --json >json 2>err
check "it has the author's key in JSON" grep -qF "\"$(pbftctl pubkey alice/client.key)\"" json
check "a future revision is named" exits 1 'in the future: the history has' alice log --rev 999

check "a client gets a receipt although a replica lies" proves '/bank/b	%*'
check "the value stays one line of text" shows '^value  *two\\n\\x1blines$'
check "the faulty replica is no signer" shows '^signed .* by voter 0, voter 1, voter 2, with 3 of 4 votes'
check "a receipt has less than 3 KB" [ "$(wc -c <proof)" -lt 3000 ]
cp proof early
check "the fingerprint alone suffices" \
	ctl verify early --fingerprint "$(sed -n 's/^#: Fingerprint = //p' first.conf)"
check "another one is refused" exits 1 'another cluster' pbftctl verify early --fingerprint "$(printf '%064d' 1)"
{ printf '\357\273\277\r\n' && sed 's/$/ \r/' early && echo; } >mailed
check "CRLF, a byte-order mark, trailing blanks and blank lines at the ends change nothing" verifies mailed
check "a missing key fails as get does" exits 1 'no such key' alice receipt /bank/a
check "so does a forbidden one" exits 3 'permission denied' alice receipt secret
check "no byte of a receipt can be changed" py "$USER_TEST/selftests/user/ledger/each_byte.py" receipt early

head -c 1500000 /dev/urandom >large
long=/bank/$(head -c 4090 /dev/zero | tr '\0' '%')
alice put "$long" --file large 2>err && alice put /bank/empty '' 2>err
check "the longest key with a large value has a receipt" proves "$long"
check "Python verifies it, and fetches others" py - "$long" <<'END'
import asyncio, sys, pbft
proved = pbft.verify_receipt(open("proof").read(), "first.conf")
assert (proved.key, proved.value) == (sys.argv[1].encode(), open("large", "rb").read())
assert proved.name == "alice" and proved.time <= proved.held_time and not proved.restored
with pbft.Client("alice/cluster.conf", "alice/client.key", timeout=120) as client:
    assert client.receipt("/bank/a") is None
    assert pbft.verify_receipt(client.receipt("/bank/empty"), fingerprint=proved.fingerprint).value == b""
    try:
        sys.exit(client.receipt("secret"))
    except pbft.Denied:
        pass

async def fetch():
    async with pbft.AsyncClient("alice/cluster.conf", "alice/client.key", timeout=120) as client:
        return await client.receipt("/bank/empty")
assert pbft.verify_receipt(asyncio.run(fetch()), "first.conf").epoch == 1
END

{ ctl invite "$(machine 4)" && join_machine 4 && ctl apply replace 3 4 && stop 3 && agree rekey; } ||
	bail "the members do not change: $(cat err)"
check "the founding file verifies a receipt of the third epoch" proves /bank/empty
check "which names that epoch" shows '^signed  *in epoch 3 '
check "the present file verifies one of the first" ctl verify early -c cluster/cluster.conf
check "a client that has followed one change gets a receipt across the next" py - <<'END'
import ctypes, subprocess, pbft
from pbft import receipt
lib, text, why = receipt.library(), ctypes.c_void_p(), ctypes.create_string_buffer(4096)
# Client.receipt() would open a new client of libpbft each time.
with pbft.Client("alice/cluster.conf", "alice/client.key") as owner, \
        receipt._cluster_file("alice/cluster.conf") as cluster, \
        owner._session.sibling(cluster) as client:
    for _ in range(2):
        subprocess.run(["pbftctl", "apply", "rekey"], check=True, capture_output=True)
        assert not lib.pbft_receipt_fetch(client, b"/bank/empty", 11, 120 * 10**9,
                                          ctypes.byref(text), why), why.value
assert pbft.verify_receipt(ctypes.string_at(text).decode(), "first.conf").epoch == 5
END
stop 0
check "three voters suffice" proves /bank/empty

ctl snapshot save backup || bail "there is no snapshot: $(cat err)"
stop 1 2 4
restore backup
cp cluster/cluster.conf alice
alice receipt /bank/empty >restored
check "a receipt from after a restore does not pass for the old history" \
	exits 1 'another cluster' pbftctl verify restored -c first.conf
check "nor the other way round" exits 1 'before the restore' pbftctl verify early
ctl verify restored
check "it shows the restore" shows '^restored from the signed snapshot'
check "and still has its author" shows '^author  *alice '

stop_all
new_cluster
start_all --service mvcc
check_is "without administrators the log has the clients' ids" "$(kv 100 log | cut -f 3-)" '100	-	put	first'
check "a receipt says what it needs" exits 3 'needs a cluster with administrators' kv 100 receipt first
done_testing
