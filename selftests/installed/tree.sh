#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# tree.sh TEST...: in the VM of run.sh, run these tests in one call of the kernel's runner after
# insmod, and count their results as ours.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"

insmod_uninstalled || bail "insmod fails"
mkfifo /tmp/results
# shellcheck disable=SC2046 # two words a test
PBFT_MODULE=/root/pbft.ko ./run_kselftest.sh -o 3600 $(printf -- '-t pbft:%s.sh ' "$@") 2>&1 |
	while IFS= read -r line; do
		# The runner prints a test's lines as comments, and then its verdict.
		case $line in
		'# ok '* | '# not ok '*) printf '%s\n' "${line#'# '}" ;;
		'ok '* | 'not ok '*) echo "${line%% selftests:*} - ${line#*pbft: }" ;;
		*) printf '%s\n' "$line" ;;
		esac
	done | tee /tmp/out >/tmp/results &
relay_tap </tmp/results
wait

check_is "the runner has judged each test" "$(grep -c '^\(not \)\?ok [0-9]* - \w*\.sh\($\| # \)' /tmp/out)" $#
# Debian's kernel has neither fault injection nor KCOV.
check_is "nothing else was skipped" \
	"$(grep '^ok .*# SKIP .' /tmp/out | grep -v 'no fault injection\|no KCOV')" ''
check_is "all tests have used that module" \
	"$(sed -n 's/^# # module: .*, //p' /tmp/out | grep -vx /root/pbft.ko)" ''
check_is "it is still loaded, without instances" "$(cat /sys/module/pbft/parameters/instances)" 0
done_testing
