#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The services that the manual and the examples show run as they are, with `make try`.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/services.sh
. "$USER_TEST/selftests/user/services.sh"

# try SERVICE OPERATION...: send the operations to this service through scripts/try, and write the
# results and errors to the file out, on one line
try()
{
	service=$1
	shift
	printf 'call %s\n' "$@" |
		PBFT_BIN=$bin TMPDIR=$dir SERVICE=$service "$USER_TEST/scripts/try" 2>&1 |
		sed 's/^pbft-kv: refused: //' | paste -s -d , >out
}
gave() { [ "$(cat out)" = "$1" ] || { sed 's/^/# /' out && false; }; }

mkdir manual
sed -n '/^    #!/,/service\.run/s/^    //p' "$USER_TEST/Documentation/develop/services.rst" >manual/counter.py
chmod +x manual/counter.py
try manual/counter.py visits visits
check "the manual's service starts and finds the package" gave 1,2

try "$USER_TEST/userspace/python/examples/ledger.py" 'pay 101 5'
check "an example of the Python package starts and finds the package" \
	grep -qx -e '-\{0,1\}[0-9]\{1,\}' out

try "$USER_TEST/Documentation/examples/lock.py" 'lock a 600' 'lock a 600' 'lock a 600 2' \
	'lock a 600 1' 'unlock a 1' 'lock a 600 1' 'lock a 600'
check "jobs that share a client id do not share a lock" \
	gave '1,client 100 has it,it is not yours,1,1,it is not yours,2'
done_testing
