#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow replace.rst. With the argument "dead", the old machine does not run.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

state=${1-running}
before() { case $state:$line in 'dead:ssh m2 '*) return 1 ;; esac; }

skip_without etcdctl
boot
(cd kpbft && make deb)
follow start/install.rst 'Start the cluster'
[ "$state" != dead ] || on m2 systemctl stop pbft@r
follow operate/replace.rst 'Bring in the new machine' 'A machine that has lost its disk'
# The unit starts again after the loss, and creates an empty database and journal.
on m3 'systemctl stop pbft@r && rm -r /var/lib/pbft/r && systemctl start pbft@r'
follow operate/replace.rst 'A machine that has lost its disk'
pbftctl invite m2 --replace m5 >messages 2>&1 && rm cluster/m2.bundle &&
	! pbftctl invite m2 --replace m5 >messages 2>&1 && grep -q 'still pending' messages &&
	grep 'apply drop' "$USER_TEST/Documentation/operate/replace.rst" | sh -e >messages 2>&1 &&
	pbftctl invite m2 --replace m5 >messages 2>&1
ok $? "an invitation whose bundle is lost is withdrawn and repeated" messages
on m1 systemctl stop pbft@r
check_is "the gateway reads from a quorum with both new replicas" "$(greeting)" hello
done_testing
