#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The processor time of pbft-compare includes the module's work while no process runs. The VM's
# clock counts instructions, so the host's load does not matter.
# shellcheck disable=SC2016 # the guest expands its commands

cd "${0%/*}/../.." || exit 1
. selftests/tap.sh

# Ten replicas without daemons exchange STATUS messages. How much they slow a loop down is an
# independent measure of their share of the processor.
samples=$(scripts/vm/vm run --icount --timeout 1800 \
	--file userspace/python/pbft_compare/agent.sh:/agent.sh -- bash -ec '
	sample() {
		for pause in 1 0.1; do printf "processors\0"; sleep $pause; done | bash /agent.sh "|" 9
		start=$EPOCHREALTIME
		for ((n = 0; n < 10000; n++)); do :; done
		echo "loop $start $EPOCHREALTIME"
	}
	load-pbft
	sample
	pbftctl genconf --clients 100 --keys keys --set StatusInterval=1ms >conf \
		--replica $(echo {0..9} | sed "s/[0-9]/&=127.0.0.1:700&/g; s/ /,/g")
	for i in {0..9}; do
		pbftctl setconf r$i conf --key keys/replica-$i.key
		pbftctl up r$i --genesis --journal-mode none
	done >&2
	sample') || bail "the VM has failed"

PYTHONPATH=userspace/python python3 -B - "$samples" <<'END'
import re, sys
from pbft_compare.processors import Sample
a, b, c, d = (Sample.parse(text) for text in sys.argv[1].split("|") if "cpu" in text)
idle, busy = b.busy_since(a) / (b.clock - a.clock), d.busy_since(c) / (d.clock - c.clock)
alone, beside = (float(y) - float(x) for x, y in re.findall(r"loop (\S+) (\S+)", sys.argv[1]))
share = 1 - alone / beside
print(f"# busy {idle:.3f} without replicas, and {busy:.3f} with them; the loop loses {share:.3f}")
sys.exit(not (idle < 0.025 and share > 0.05 and abs(busy - share) < 0.025))
END
ok $? "softirqs and work items count, and idle time does not"
done_testing
