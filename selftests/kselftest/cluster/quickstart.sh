#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Runs the commands in "First start" of by-hand.rst verbatim, on four simulated machines with
# the addresses used there.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

PAGE=$(dirname "$0")/../../../Documentation/operate/by-hand.rst

# block N: print the Nth block of commands in that section of the page
block()
{
	awk -v want="$1" '
		/^===/ { inside = title == "First start" }
		{ title = $0 }
		inside && /^    / { n += !within; if (n == want) print }
		{ within = /^    / }' "$PAGE"
}

address()
{
	case $1 in
	c) echo 10.0.0.100 ;;
	*) echo "10.0.0.$(($1 + 1))" ;;
	esac
}

# machine I: run the page's commands for one replica on machine I, which has its own network
# namespace, working directory and /var/lib
machine()
{
	mkdir -p "$T/m$1/lib" && cp "$T/cluster.conf" "$T/keys/replica-$1.key" "$T/m$1" || return 1
	{
		echo "set -e; i=$1; cd '$T/m$1'; mount --bind lib /var/lib"
		block 2
		echo "echo \$! >pid"
	} >"$T/m$1/commands"
	background "machine$1" ip netns exec "$NS$1" sh "$T/m$1/commands"
}

check "by-hand.rst is readable" test -r "$PAGE"
need_module
make_net 4
cd "$T" || exit 1
block 1 >"$T/genconf"
check "the manual's commands create the keys and the cluster file" sh "$T/genconf"
for id in 0 1 2 3; do
	machine $id
	eval "MACHINE_$id=$PID"
done
for id in 0 1 2 3; do
	eval "wait \$MACHINE_$id"
	check_is "the manual's commands start replica $id" $? 0
done
cp keys/client-100.key .
block 3 >"$T/client"
check_is "a client is served" "$(in_ns c sh "$T/client" | tail -n 1)" hello
for id in 0 1 2 3; do
	in_ns $id pbftctl del r
	end "$(cat "m$id/pid")"
done
