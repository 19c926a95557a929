#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# guards.sh: in the VM of run.sh, check that installed tests spare the machine's replicas, use its
# module, and skip or fail for the right reasons.
# shellcheck source-path=SCRIPTDIR disable=SC2317 # functions are called by name
. "$(dirname "$0")/lib.sh"

# verdict TEST PATTERN [WRAPPER...]: run a test, and match the runner's line about it. The runner's
# exit status is 0 even after a failure.
verdict()
{
	name=$1 pattern=$2
	shift 2
	"$@" ./run_kselftest.sh -t "pbft:$name.sh" 2>&1 | tee /tmp/out
	grep -qx '# KTAP version 1' /tmp/out && grep -qx "$pattern" /tmp/out
}

# passes TEST [WRAPPER...]
passes()
{
	name=$1
	shift
	verdict "$name" "ok 1 selftests: pbft: $name.sh" "$@" &&
		grep -qx "# 1\.\.$(grep -c '^# ok ' /tmp/out)" /tmp/out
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

# fails TEST PATTERN VARIABLE=VALUE
fails() { verdict "$1" 'not ok 1 .* # exit=1' env "$3" && grep -q "$2" /tmp/out; }
live() { ip netns exec live pbftctl "$@"; }
offload() { cat /sys/module/pbft/parameters/offload; }

start_live()
{
	ip netns add live && ip -n live link set lo up &&
		pbftctl genconf --clients 100 --keys /root/keys >/root/conf \
			--replica 0=127.0.0.1:7001,1=127.0.0.1:7002,2=127.0.0.1:7003,3=127.0.0.1:7004 &&
		live setconf live /root/conf --key /root/keys/replica-0.key &&
		live up live --genesis --journal-mode none
}

check_is "the runner lists every test" "$(./run_kselftest.sh -l | sort)" \
	"$(sed 's/.*/pbft:&.sh/' /root/tests | sort)"
check_is "every program that a test names is installed" "$(missing_programs)" ''
check "a test skips without the module" without "$(modinfo -n pbft)" skips events 'no module pbft'
check "a test skips without the tools" without /usr/local/bin/pbftctl skips events pbftctl
[ -d /sys/kernel/debug/failslab ] ||
	check "a test skips what the kernel lacks" skips fail_alloc 'no fault injection'
setpriv --reuid 65534 pbft/events.sh >/tmp/out 2>&1
check_is "a test skips without root" "$? $(grep -c 'SKIP only root' /tmp/out)" '4 1'
mkdir /tmp/broken && ln -s /bin/false /tmp/broken/pbftctl
check "a test fails with a broken tool" verdict basic 'not ok 1 .* # exit=1' env "PATH=/tmp/broken:$PATH"
for test in events quickstart drop_reasons; do
	check "$test passes under the kernel's runner" passes "$test" ||
		diag "$(grep -A 8 '^# not ok' /tmp/out)"
done
check "a test names the installed module" grep -q "^# # module: pbft .*, $(modinfo -n pbft)\$" /tmp/out

# ---- the kernel's log

# The lowest priority keeps the line from the console, where it would fail the whole VM.
mkdir /tmp/warns
printf '#!/bin/sh\necho "<7>WARNING: planted" >/dev/kmsg; exec /usr/local/bin/pbftctl "$@"\n' >/tmp/warns/pbftctl
chmod +x /tmp/warns/pbftctl
check "a warning of the kernel fails the test" \
	fails events 'not ok .* the kernel has not warned' "PATH=/tmp/warns:$PATH"
check "it does not fail the next one" passes events

# ---- a replica of the machine, in another network namespace

start_live || bail "the machine's replica does not start"
check_is "only the library unloads the module" \
	"$(grep -lE 'rmmod pbft|modprobe -r' pbft/selftests/*.sh pbft/selftests/kselftest/*/*.sh)" \
	pbft/selftests/lib-module.sh
for test in blackout fail_sites fail_up fragmented teardown_load gso; do
	check "$test skips beside a replica" skips $test 'has instances in some network namespace: 1'
done
check "another test passes beside it" passes events
check "the replica is still there" live show live
live del live

# ---- a module that is not the installed one

rmmod pbft
installed=$(modinfo -n pbft)
insmod_uninstalled || bail "insmod fails"
sed 's/srcversion=[0-9A-F]/srcversion=x/' /root/pbft.ko >"$installed" && depmod 2>/dev/null
check "a test does not unload a module that it cannot load again" skips fail_up PBFT_MODULE
check "another test passes with that module" passes events
check "it says that the module is not installed" grep -q '^# # module: .* not installed$' /tmp/out
check "a test refuses a file that is not the loaded module" \
	fails events 'another build' "PBFT_MODULE=$installed"
check "a test refuses a missing file" fails events 'absolute path' PBFT_MODULE=pbft.ko
echo N >/sys/module/pbft/parameters/offload
check "with its file, a test may unload the module" passes fail_up env PBFT_MODULE=/root/pbft.ko
PBFT_MODULE=/root/pbft.ko pbft/gso.sh 2>/dev/null | head -n 2 >/dev/null
check_is "a test whose reader has gone leaves no namespace" "$(ip netns list | grep pb)" ''
check_is "that module is loaded again, with its parameter" \
	"$(cat /sys/module/pbft/srcversion) $(offload)" "$(modinfo -F srcversion /root/pbft.ko) N"
rmmod pbft
modprobe -r udp_tunnel ip6_udp_tunnel
check "a test loads that file and its dependencies" passes events env PBFT_MODULE=/root/pbft.ko
check "it does not leave a module loaded that is not installed" test ! -d /sys/module/pbft
done_testing
