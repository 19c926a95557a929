#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When scripts/check.py runs a test at low priority, it must also set the nice value of the test's
# scheduler autogroup.
if [ ! -w /proc/self/autogroup ]; then
	echo '1..0 # SKIP the scheduler knows no sessions'
	exit
fi
echo 1..1
PYTHONPATH=scripts python3 -B - <<'END' && echo "ok 1 - check.py renices a test's autogroup"
import check, sys, tempfile

sys.stdout = None
look = "until grep -q 'nice 7' /proc/self/autogroup; do sleep 0.1; done"
with tempfile.TemporaryDirectory() as check.LOGS:
    assert check.Check().run(check.Test("look", ["sh", "-c", look], tap=False, limit=60, nice=7))
END
