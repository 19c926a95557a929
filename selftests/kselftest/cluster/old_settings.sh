#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster with the defaults of pbft-cluster(5): SipHash, no encryption,
# ordered reads, and daemons without the cluster file. It must survive a Byzantine
# primary, rotate a key, bring back a replica that has lost its state, and mask a damaged value.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

is_tentative() { kv put more 1 && field_is 0 tentative -gt 0; }

need evil-replica pbft-bench check-history
diag "SEED=$SEED"
TRAITS=equivocate
make_net 4
plain_conf 4 CheckpointInterval=16 Window=64 Timeout=500ms
start_cluster e k u k
check_is "the module has the old settings" "$(fields 1 mac encrypt read_only)" "siphash128 0 0"
check "a value to be damaged later is stored" kv put needle straight-needle-in-the-hay
start_bench byzantine 100-102 -n 100 -d 2
history_suite byzantine
agree_suite 1 2 3

end "$(daemon_pid 0)"
KINDS='k k u k'
PBFTD_OPTIONS=--tentative
check "a correct replica takes the place of the Byzantine one" start_replica 0
PBFTD_OPTIONS=
check "a replica rotates its keys" in_ns 1 pbftctl rotate-key "$NAME" 1
start_bench rejoining 100-102 -n 100 -d 4 --value-size 20000
history_suite rejoining
check "with --tentative, it executes batches before they are committed" retry "$WAIT_MAX" is_tentative
agree_suite 0 1 2 3

# Two equal replies suffice without ReadOnly.
end "$(daemon_pid 3)"
for at in $(places straight-needle "$T/$NAME-db3/data.mdb"); do
	flip "$T/$NAME-db3/data.mdb" $((at + 3))
done
check "pbftd --check finds a damaged value" refused "a page does not match its digest" \
	in_ns 3 timeout -k 5 60 pbftd -i "$NAME" --db "$T/$NAME-db3" --check
start_daemon 3
check "a daemon without --check starts" wait_field 3 bound = true
link 1 down
check_is "the client reads the correct value while another replica is cut off" \
	"$(kv get needle)" straight-needle-in-the-hay
