# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=dash
# TAP output for scripts that consist of long steps. The caller sets $logs to a directory for logs.

count=0

# step LOG DESCRIPTION COMMAND...: run the command as one TAP test. Its output goes to $logs/LOG,
# and is shown on failure.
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

# Print the TAP plan, and exit with the status of the preceding command.
finish()
{
	local status=$?

	echo "1..$count"
	exit $status
}
