# shellcheck shell=sh disable=SC2154,SC2317 # beside lib.sh; functions are called by name
# SPDX-License-Identifier: GPL-2.0
# Additions to lib.sh for tests that run the commands of a manual page. SHOW=1 prints their
# output. Source lib.sh first.

PATH=$bin:$PATH
unset http_proxy all_proxy ALL_PROXY

# Wrap pbftctl to record any failure, because a loop on the page returns only its last command's
# status.
pbftctl() { timeout 200 pbftctl "$@" || { rc=$? && : >failed && return "$rc"; }; }
trap 'jobs -p >daemons; pids="$pids $(cat daemons)"; finish' EXIT

commands_in() { sed -n '/^    \$ /{:more; /\\$/{N; b more}; s/\\\n *//g; s/^    \$ //p}' "$@"; }
commands_of() { commands_in "$USER_TEST/Documentation/$1"; }

typed()
{
	rm -f failed
	eval "$line" >messages 2>&1 </dev/null && [ ! -e failed ]
}

# follow_page PAGE PORTS FUNCTION: call FUNCTION for each command of the page, with the command in
# $line, and then end the test. Commands that are in the file "commands" already come first.
# Skip it if a port that matches the pattern PORTS is in use.
follow_page()
{
	if ss -Hlntu | grep -qE ":($2) "; then
		skip "$1" "its ports are in use, and this test has no network of its own"
		done_testing
	fi
	commands_of "$1" >>commands
	while IFS= read -r line <&3; do
		"$3"
		ok $? "$(printf %s "$line" | tr -d '\134')"
		[ "$tap_failed${SHOW-}" = 0 ] || sed 's/^/# /' messages
		[ "$tap_failed" = 0 ] || break
	done 3<commands
	done_testing
}
