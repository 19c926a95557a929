# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash
# TAP for scripts that consist of long steps. The caller sets $logs to a directory.

count=0

# step LOG DESCRIPTION COMMAND...: the output goes to $logs/LOG, and is shown on failure.
step()
{
	# shellcheck disable=SC2154 # set by the caller
	local log="$logs/$1" description="$2"

	shift 2
	mkdir -p "$logs"
	count=$((count + 1))
	if "$@" >"$log" 2>&1 </dev/null; then
		echo "ok $count - $description"
		return 0
	fi
	echo "not ok $count - $description"
	tail -n 30 "$log" | sed 's/^/# /'
	echo "# full output: $log"
	return 1
}

# Print the plan and exit with the status of the command before.
finish()
{
	local status=$?

	echo "1..$count"
	exit $status
}
