#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Each command of Documentation/guide.rst, word for word, in one shell. SHOW=1 prints what they say.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/lib.sh"

if ss -Hlntu | grep -qE ':(700[0-3]|7013|970[0-3]) '; then
	skip "the guide" "its ports are in use, and this test has no network of its own"
	done_testing
fi
PATH=$bin:$PATH
unset http_proxy all_proxy ALL_PROXY

# A loop has the status of its last command only. And the daemons must end with the test.
pbftctl() { timeout 200 pbftctl "$@" || { rc=$? && : >failed && return "$rc"; }; }
pbftd() { sh -c 'echo $$ >>daemons; exec pbftd "$@"' sh "$@"; }
trap 'xargs -r -I @ sh -c "[ ! /proc/@/cwd -ef . ] || kill @" <daemons; finish' EXIT

typed()
{
	rm -f failed
	eval "$line" >said 2>&1 </dev/null && [ ! -e failed ]
}

# A person sees that all is stored everywhere by the time that passes.
all_follow()
{
	last=$(pbft-kv status --json | sed -n 's/.*"last_exec": \([0-9]*\).*/\1/p' | sort -n | tail -n 1)
	for id in 0 1 2 3; do pbftctl wait "./r$id" --seq "$last" || return 1; done
}

sed -n '/^    \$ /{:more; /\\$/{N; b more}; s/\\\n *//g; s/^    \$ //p}' \
	"$USER_TEST/Documentation/guide.rst" >commands
while IFS= read -r line <&3; do
	case $line in
	'pbftctl cluster'* | 'pbft-kv status') within 120 typed ;;	# a view may just be changing
	'pbftctl doctor'*) typed; grep -q 'Replica 3 .* has not been heard' said ;;
	'pbft-kv get'*) typed && [ "$(cat said)" = hello ] && within 120 all_follow ;;
	*) typed ;;
	esac
	ok "$(printf %s "$line" | tr -d '\134')" $?
	[ "$bad${SHOW-}" = 0 ] || sed 's/^/# /' said
	[ $bad = 0 ] || break
done 3<commands
done_testing
