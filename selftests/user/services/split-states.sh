#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A service that is not deterministic gives each replica another result, and then another state.
# The client and doctor must name the cause, and the manual's recipe must bring the data back.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

skip_without python3
correct=$USER_TEST/Documentation/examples/counter.py
random='int.from_bytes(__import__("os").urandom(4), "big")'
sed -e "s/+ 1)/+ 1 + (name == b\"order\") * $random)/" \
	-e "s/count]/(b\"ok\" if name == b\"order\" else b\"%d\" % $random if name == b\"now\" else count)]/" \
	"$correct" >counter.py
chmod +x counter.py
service=exec:$dir/counter.py

init_cluster --service "$service"
for n in 0 1 2 3; do join_machine $n || bail "machine $n cannot join"; done
app call visits >out || bail "the cluster does not answer: $(tail -n 1 log.0)"
check "differing results end an operation, with the cause" \
	exits 3 'has executed, but the results of replicas .* differ.*not deterministic' app call now
check_is "the client goes on" "$(app call visits)" 2

# The membership must be in the state, which is all that the rescue keeps.
within 120 has_version "$top_version" || bail "the state lacks the members: $(cat err)"
app call order >out || bail "no answer"
visits=2
is_split()
{
	! count=$(seconds=2 app call visits 2>err) || visits=$count
	grep -q 'states differ' log.0
}
within 120 is_split || bail "the states do not differ"
advises() { ! ctl doctor "$(db 0)" --time 3 && grep -q 'pbft-convert --rescue.*init --from' out; }
check "doctor advises a rescue" within 120 advises
check "it suspects no break-in" sh -c '! grep "broken into" out'

stop 0 1 2 3
cp "$correct" counter.py
pbft-convert -c cluster/cluster.conf --service "$service" --rescue backup "$(db 1)" m1/r/journal \
	- m0/r/journal - m2/r/journal - m3/r/journal >out 2>&1
ok $? "one database is rescued with all journals" out
restore backup --unconfirmed --service "$service"
check "the new cluster has every acknowledged operation" [ "$(app call visits)" -gt "$visits" ]
app call order >out
checkpoints() { app call visits >out && ctl wait "$(db 0)" --stable 24 --timeout 0.1; }
check "its replicas agree" within 120 checkpoints
done_testing
