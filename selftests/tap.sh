# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash
# tap.sh: results in the Test Anything Protocol, and the waiting loop, for all shell tests.
#
# A script may set these variables after it has sourced this file:
#   tap_log		a file for the output of check's commands, which is then shown only on failure
#   tap_retries		how often the test has repeated an action, which the next result reports
#   tap_longest_pause	hundredths of a second, at most 95, to which the pause of within may grow

tap_count=0 tap_failed=0 tap_skipped=0 tap_log='' tap_longest_pause=5 tap_retries=0

# diag TEXT...: print the text as a comment
diag()
{
	printf '%s\n' "$*" | sed 's/^/# /'
}

# ok STATUS NAME [LOG]: print a result, which is "ok" if STATUS is 0, and return STATUS. A failure
# shows the end of the file LOG. STATUS comes first because a command substitution in NAME would
# change $? in bash.
ok()
{
	tap_count=$((tap_count + 1))
	[ $tap_retries -eq 0 ] || printf '# retried %s times: %s\n' $tap_retries "$2"
	tap_retries=0
	if [ "$1" -eq 0 ]; then
		printf 'ok %s - %s\n' $tap_count "$2"
		return 0
	fi
	printf 'not ok %s - %s\n' $tap_count "$2"
	tap_failed=1
	[ -z "${3-}" ] || tail -n 40 "$3" | cut -c 1-200 | sed 's/^/#   /'
	return "$1"
}

# check NAME COMMAND...: run the command as one test, which passes if it succeeds
check()
{
	local tap_name="$1"

	shift
	if [ -n "$tap_log" ]; then "$@" >"$tap_log" 2>&1; else "$@"; fi
	ok $? "$tap_name" "$tap_log" && return
	diag "$*" | head -n 1 | cut -c 1-200
	return 1
}

# check_is NAME GOT WANTED: a test that passes if the two strings are equal
check_is()
{
	[ "$2" = "$3" ]
	ok $? "$1" && return
	diag "got:    $2"
	diag "wanted: $3"
	return 1
}

# check_logged LOG NAME COMMAND...: check, for a long step whose output is kept in the file LOG
check_logged()
{
	local tap_log="$1"

	shift
	mkdir -p "${tap_log%/*}"
	check "$@" </dev/null && return
	diag "full output: $tap_log"
	return 1
}

# relay_tap: count the results on standard input as ours, and pass other lines on as comments
relay_tap()
{
	local line

	while IFS= read -r line; do
		case $line in
		'ok '*) ok 0 "${line#* - }" ;;
		'not ok '*) ok 1 "${line#* - }" ;;
		1..*) ;;
		'#'*) printf '%s\n' "$line" ;;
		*) diag "$line" ;;
		esac
	done
}

# skip NAME WHY: report a skipped test
skip()
{
	tap_skipped=$((tap_skipped + 1))
	ok 0 "$1 # SKIP $2"
}

# skip_all WHY: skip the whole script. Call this before any result.
skip_all()
{
	echo "1..0 # SKIP $1"
	exit 0
}

# skip_without PROGRAM...: skip the whole script if a program is missing
skip_without()
{
	local program

	for program; do command -v "$program" >/dev/null || skip_all "there is no $program"; done
}

# bail WHY: fail and exit, because the remaining tests cannot run
bail()
{
	ok 1 "$*"
	exit 1
}

# need PROGRAM...: fail and exit if a program is missing
need()
{
	local program

	for program; do
		command -v "$program" >/dev/null || bail "this test needs the program $program"
	done
}

print_plan()
{
	echo "1..$tap_count"
}

# Print the plan, and exit with status 1 if a test has failed.
done_testing()
{
	print_plan
	exit $tap_failed
}

# within SECONDS COMMAND...: repeat the command until it succeeds, or fail at the deadline
within()
{
	# The pause is in hundredths of a second, plus 100 to keep its leading zero.
	local tap_now tap_end tap_pause=105

	read -r tap_now _ </proc/uptime
	tap_end=$((${tap_now%.*} + $1))
	shift
	until "$@"; do
		read -r tap_now _ </proc/uptime
		[ "${tap_now%.*}" -le $tap_end ] || return 1
		sleep "0.${tap_pause#1}"
		[ $tap_pause -ge $((100 + tap_longest_pause)) ] || tap_pause=$((tap_pause + 5))
	done
}

# retry SECONDS COMMAND...: within, for a command that acts and may fail by chance, rather than one
# that looks for a condition. The next result says how often it was repeated.
retry()
{
	local tap_seconds="$1" tap_attempts=0 tap_status

	shift
	within "$tap_seconds" tap_attempt "$@"
	tap_status=$?
	tap_retries=$((tap_retries + tap_attempts - 1))
	return $tap_status
}

tap_attempt()
{
	tap_attempts=$((tap_attempts + 1))
	"$@"
}
