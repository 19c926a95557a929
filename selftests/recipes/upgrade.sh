#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow upgrade.rst on a cluster of release 0.3.0, while a client writes.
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

skip_without etcdctl
build_release 64ce2b9e pbftctl pbft-kv pbft-etcd || skip_all "this tree has no history"
boot "$old"
follow start/install.rst 'Start the cluster'
check_is "all replicas have 0.3.0" "$(on m1 pbftctl cluster | grep -c ' 0.3.0 user')" 4
write_keys &
writer=$!
within 120 [ -s written ] || bail "the client does not write"
follow operate/upgrade.rst
: >enough
check "no write has failed" wait $writer
through_gateway get --prefix load/ --keys-only | grep . | sort -V >stored
check "no write is lost" cmp written stored
diag "$(wc -l <written) writes"
done_testing
