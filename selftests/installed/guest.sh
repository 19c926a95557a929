#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# guest.sh TEST...: the part of run.sh that runs in the VM. It deletes much of that machine.
# shellcheck source-path=SCRIPTDIR disable=SC2317 # functions are called by name
. "$(dirname "$0")/../tap.sh"
[ -x /vm/agent ] || bail "this runs only in a guest of scripts/vm"
tap_log=/tmp/log
PATH=/usr/local/bin:$PATH

# verdict TEST PATTERN [WRAPPER...]: run a test, and match the runner's line about it. The runner's
# exit status is 0 even after a failure.
verdict()
{
	name=$1 pattern=$2
	shift 2
	"$@" ./run_kselftest.sh -t "pbft:$name.sh" 2>&1 | tee /tmp/out
	grep -qx '# KTAP version 1' /tmp/out && grep -qx "$pattern" /tmp/out
}

passes()
{
	verdict "$1" "ok 1 selftests: pbft: $1.sh" && grep -qx "# 1\.\.$(grep -c '^# ok ' /tmp/out)" /tmp/out
}

# skips TEST WHY [WRAPPER...]
skips()
{
	name=$1 why=$2
	shift 2
	verdict "$name" 'ok 1 .* # SKIP' "$@" && grep -q "^# ok 1 .* # SKIP .*$why" /tmp/out
}

# without FILE COMMAND...: run the command while the file is missing
without()
(
	file=$1
	shift
	mv "$file" /tmp/hidden || exit
	trap 'mv /tmp/hidden "$file"' EXIT
	"$@"
)

# Print the programs of our build that a test names, but that this machine lacks.
missing_programs()
{
	grep -hv '^[[:space:]]*#' pbft/selftests/*.sh pbft/selftests/kselftest/*/*.sh |
		grep -owFf /root/built | sort -u | while read -r program; do
		[ -x "pbft/$program" ] || [ -x "/usr/local/bin/$program" ] || echo "$program"
	done
}

all=$(/selftests/run.sh -l | sed 's/.*/pbft:&.sh/' | sort)
(cd /usr/bin && xargs rm -f load-pbft </root/built && find . -lname busybox -delete) || bail "rm"
rm -r /selftests
ln -s fd/1 /dev/stdout
{ mkdir /opt && cd /opt && tar -xf /root/kselftest.tar.gz; } || bail "the archive does not unpack"

check_is "the runner lists every test" "$(./run_kselftest.sh -l | sort)" "$all"
check_is "every program that a test names is installed" "$(missing_programs)" ''
check "a test skips without the module" without "$(modinfo -n pbft)" skips events 'no module pbft'
check "a test skips without the tools" without /usr/local/bin/pbftctl skips events pbftctl
[ -d /sys/kernel/debug/failslab ] ||
	check "a test skips what the kernel lacks" skips fail_alloc 'no fault injection'
setpriv --reuid 65534 pbft/events.sh >/tmp/out 2>&1
check_is "a test skips without root" "$? $(grep -c 'SKIP only root' /tmp/out)" '4 1'
mkdir /tmp/broken && ln -s /bin/false /tmp/broken/pbftctl
check "a test fails with a broken tool" verdict basic 'not ok 1 .* # exit=1' env "PATH=/tmp/broken:$PATH"
for test; do
	check "$test passes under the kernel's runner" passes "$test" ||
		diag "$(grep -A 8 '^# not ok' /tmp/out)"
done
done_testing
