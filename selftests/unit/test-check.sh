#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# When scripts/check.py runs a test at low priority, it must also set the nice value of the test's
# scheduler autogroup.
# shellcheck source=selftests/tap.sh
. "${0%/*}/../tap.sh"
[ -w /proc/self/autogroup ] || skip_all 'the scheduler knows no sessions'
check "check.py renices a test's autogroup" env PYTHONPATH=scripts python3 -B - <<'END'
import check, sys, tempfile

sys.stdout = None
look = "until grep -q 'nice 7' /proc/self/autogroup; do sleep 0.1; done"
with tempfile.TemporaryDirectory() as check.LOGS:
    assert check.Check().run(check.Test("look", ["sh", "-c", look], tap=False, limit=60, nice=7))
END
done_testing
