# shellcheck shell=sh disable=SC2317,SC2034 # functions are called by name, and typed reads $line
# SPDX-License-Identifier: GPL-2.0
# Follows a page of the manual, and compares the output that it shows. The test provides two
# functions: typed runs the command in $line with its output in the file "messages", and last_words
# prints the machines' logs after a failure.

# Write each command of the standard input to steps/N. The output that follows it goes to
# steps/N.shown, and the lines for a unit to steps/N.unit.
split_steps()
{
	rm -rf steps && mkdir steps
	awk '!sub(/^    /, "") { to = ""; next }
		sub(/^\$ /, "") { step = sprintf("steps/%03d", ++n); more = 1 }
		more { print >step; more = /\\$/; to = step ".shown"; next }
		/^\[Service\]/ { to = step ".unit" }
		to && $0 != "..." { print >to }'
}

# Run the command, and succeed if it prints the lines that the page shows.
prints_shown()
{
	typed || return
	sed 's/\.\.\./.*/g' "$step.shown" | while IFS= read -r shown; do
		grep -qx -e "$shown" messages || exit
	done
}

# A test redefines this to act before the command in $line, or to leave it out by failing.
before() { :; }

# follow PAGE [FIRST [END]]: run the page's commands from the heading FIRST up to the heading END.
# Those with an output only read, and are repeated until they print it.
follow()
{
	sed -n "/^${2:-.*}\$/,/^${3:-If a step fails}\$/p" "$USER_TEST/Documentation/$1" | split_steps
	[ -e steps/001 ] || bail "$1 has no commands in ${2-}"
	for step in steps/???; do
		line=$(cat "$step")
		before || continue
		[ ! -e "$step.unit" ] || cp "$step.unit" "$MACHINES/edit"
		if [ -e "$step.shown" ]; then within "${patience:-120}" prints_shown; else typed; fi
		if ! ok $? "$(tr -d '\134\n' <"$step" | tr -s ' ')" messages; then
			diag "$(last_words)"
			done_testing
		fi
		[ -z "${SHOW-}" ] || sed 's/^/# /' messages
	done
}
