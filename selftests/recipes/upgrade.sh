#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow upgrade.rst on a cluster of the previous release, while a client writes.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

write_keys()
{
	n=0
	until [ -e enough ]; do
		n=$((n + 1))
		on app1 pbft-kv -t 120 put "load/$n" x || return
		echo "load/$n" >>written
	done
}

# daemons DIRECTORY: count the processes that run its pbftd. The version does not tell this tree from
# the previous release until it is raised.
daemons() { readlink /proc/[0-9]*/exe | grep -cxF "$(realpath "$1/pbftd")"; }

skip_without etcdctl
build_release previous pbftctl pbft-kv pbft-etcd || skip_all "this tree has no history"
boot "$old"
follow start/install.rst 'Start the cluster'
check_is "all replicas have $old_version" "$(on m1 pbftctl cluster | grep -c " $old_version user")" 4
check_is "four daemons of that release run" "$(daemons "$old")" 4
examines() { "$bin/pbftctl" doctor --time 1 >found && ! grep -q 'Not checked: the results' found; }
check "this tree's doctor examines them from the workstation" within 120 examines
write_keys &
writer=$!
within 120 [ -s written ] || bail "the client does not write"
follow operate/upgrade.rst
: >enough
check_is "four daemons of this tree run" "$(daemons "$bin")" 4
check "no write has failed" wait $writer
through_gateway get --prefix load/ --keys-only | grep . | sort -V >stored
check "no write is lost" cmp written stored
diag "$(wc -l <written) writes"
done_testing
