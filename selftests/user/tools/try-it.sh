#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run `make try` with commands from a pipe. Stored data must survive the primary's death.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

PBFT_BIN=$bin TMPDIR=$dir
export PBFT_BIN TMPDIR

try()
{
	printf '%s\n' "$@" | "$USER_TEST/scripts/try" >out 2>err
}

# shellcheck disable=SC2317 # called by check()
shows()
{
	grep -qx -e "$1" out
}

MAKEFLAGS='' make -n -C "$USER_TEST" try B="$dir/fresh" >out 2>err
check "on a fresh tree, make try builds the library that the Python client loads" \
	grep -q -e "-o $dir/fresh/lib/libpbft.so.0" out
check "make try runs commands from a pipe" \
	try 'put greeting "hello  world"' 'kill 0' 'get greeting' \
	'put other 2' 'start 0' status 'get other'
check "a quoted value is intact after the primary is killed" shows 'hello  world'
check "a new value can be stored after the primary is killed" shows 2
check "the killed replica runs again" shows 'replica 0: process .*'
check "another replica has become the primary" shows 'replica [123]: .*(primary)'
if command -v etcdctl >/dev/null; then
	rm -f out
	# shellcheck disable=SC2094 # the commands depend on the output
	{
		printf '%s\n' 'put greeting hello' help
		within 120 grep -qs 'etcdctl --' out
		sh -c "$(grep 'etcdctl --' out) --dial-timeout 60s --command-timeout 60s" >answer
		echo quit
	} | "$USER_TEST/scripts/try" >out 2>err
	check "the etcdctl command that make try prints works" grep -qx hello answer
else
	skip "the etcdctl command that make try prints works" "there is no etcdctl"
fi

# The README's transcript. A line there may end early with "...", and counts may differ.
# shellcheck disable=SC2317 # called by retry()
repeats_transcript()
{
	sed -n 's/^pbft> //p' transcript | "$USER_TEST/scripts/try" 2>&1 | sed 's/[0-9]* of [0-9]*/N/' >out
	grep -v '^pbft> ' transcript | sed 's/[0-9]* of [0-9]*/N/; s/ *\.\.\.$//' |
		awk '(getline got <"out") <= 0 || substr(got, 1, length($0)) != $0 { exit 1 }'
}
sed -n '/^pbft> /,/^```/p' "$USER_TEST/README.md" | sed '$d' >transcript
# On a busy machine the liar may answer after the client has ended.
grep -q 'replica 2 .* contradicted' transcript && retry 120 repeats_transcript
ok $? "the README's transcript shows what make try prints" out
awk -F '[|,] *' '/^\| `put` \|/ { print $3 + 0, $4 + 0 }' \
	"$USER_TEST/Documentation/performance/machines.md" >figures
read -r kernel user <figures
check_is "the README's chart has the figures of its benchmark" \
	"$(grep -c ">$kernel<\|>$user<" "$USER_TEST/Documentation/performance/machines.svg")" 2

try 'put greeting hello' 'receipt greeting'
check "make try shows a receipt, and verifies it" shows 'value  *hello'
try 'get nothing'
check "the exit status is that of the last command" [ $? -eq 1 ]
try 'kill 9' 'put "half'
check "a malformed command gives status 2" [ $? -eq 2 ]
check "make try leaves no temporary files" [ -z "$(find "$dir" -name 'pbft-try*')" ]
done_testing
