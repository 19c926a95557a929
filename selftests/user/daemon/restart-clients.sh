#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The daemons vote on the cluster version through clients that the cluster file does not list. A
# replica that restarts when no vote is due must have them too, or doctor reports a difference.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"

has_switched() { [ "$(grep -l 'the cluster version is now' log.? | wc -l)" = 4 ]; }

same_clients()
{
	"$bin/pbftctl" doctor ./db.0 --time 1 >findings
	grep -q '4 of 4 replicas take part' findings && ! grep -q 'clients or client keys' findings
}

new_cluster
start_all
within 120 has_switched || bail "the cluster version does not rise"
kill "$pid"
within 60 gone "$pid" || bail "replica 3 does not end"
start 3
within 120 same_clients
ok $? "a restarted replica has the same clients as the others" findings
done_testing
