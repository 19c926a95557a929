#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# upstream.sh [FILE...]: run Redis' own tests of the supported commands against pbft-redis and
# four replicas. Debian's redis source package is fetched into a temporary directory, unless
# SOURCE names an existing one. Prints the failures that are not due to a missing command or
# setting, or to our size limits. Takes some minutes.
# shellcheck disable=SC2016,SC2317 # $ of Tcl; functions are called by name

if [ -z "${SOURCE-}" ]; then
	SOURCE=$(mktemp -d) || exit 1
	trap 'rm -rf "$SOURCE"' EXIT
	trap 'exit 1' HUP INT TERM
	cat >"$SOURCE/redis.sources" <<-END
		Types: deb-src
		URIs: http://deb.debian.org/debian
		Suites: bookworm
		Components: main
		Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg
	END
	mkdir "$SOURCE/lists"
	(cd "$SOURCE" && for what in update 'source redis'; do
		# shellcheck disable=SC2086 # two words
		apt-get -qq -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts="$SOURCE" \
			-o Dir::State::Lists="$SOURCE/lists" $what || exit 1
	done) >"$SOURCE/apt.log" 2>&1 || { cat "$SOURCE/apt.log"; exit 1; }
	SOURCE=$SOURCE sh "$0" "$@"
	exit
fi

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
skip_without tclsh
[ $# -gt 0 ] || set -- type/string type/incr type/hash type/list type/list-2 type/list-3 keyspace \
	expire scan multi protocol quit

cp -r "$SOURCE"/redis-*/tests . || bail "there is no source of Redis in $SOURCE"
# Patch the harness so that setup code tolerates missing settings and functions, and so that a
# failed test leaves its connection clean.
sed -i 's/^    r function flush$/    catch {&}/' tests/support/server.tcl
sed -i 's/^    \[srv \$level "client"\] {\*}\$args$/    if {[string match -nocase "config set*" $args]} {return OK}\n&/' \
	tests/test_helper.tcl
sed -i 's/^        set assertion \[string match "assertion:\*" \$error\]$/&\n        set info $::errorInfo; catch {reconnect}; set ::errorInfo $info/' \
	tests/support/test.tcl
sed -i 's/\[memory_usage [a-z]*\]/1/' tests/unit/type/*.tcl
# Run 30 iterations instead of 1000, because each takes 60 operations.
sed -i 's/{\$i < 1000}/{$i < 30}/' tests/unit/type/list-2.tcl

new_cluster Window=64 CheckpointInterval=32
start_all --service redis
"$bin/pbft-redis" -c cluster.conf -k keys/client-101.key -l "$port" 2>gateway.log &
pids="$pids $!"
within 20 grep -q 'listening on' gateway.log ||
	bail "pbft-redis does not listen: $(cat gateway.log)"

# Print those failed tests, one per input line, whose message shows a known limit of pbft-redis.
explained()
{
	grep -Ei "pbft-redis has strings|the cluster file has the settings|(CLIENT|COMMAND) supports only|not possible within MULTI|have at most|has at most|maximum allowed size|there is only database 0"
}

for file; do
	timeout 600 tclsh tests/test_helper.tcl --host 127.0.0.1 --port "$port" --singledb --durable \
		--single "unit/$file" --ignore-encoding --ignore-digest --tags -needs:debug \
		--skiptest '/(BLPOP|BRPOP|BLMOVE|BLMPOP|BRPOPLPUSH|[Bb]locking|blocked|PUSH against|Linked LMOVEs|script timeout|config error|sanitize dump)' 2>&1 |
		sed 's/\x1b\[[0-9;]*m//g' >all
	awk '/^\[/ { if (line) print line; line = $0; next } /^$|^!!!|^\*\*\*/ { next } { line = line " | " $0 }
		END { print line }' all >tests.txt
	grep '^\[err\]' tests.txt >failed
	explained <failed >known
	good=$(grep -c '^\[ok\]' tests.txt)
	echo "# $file: $good pass, $(wc -l <known) fail for want of a command, setting or size"
	grep -vFxf known failed | cut -c 1-300 | sed 's/^/# /'
	[ "$good" -gt 0 ] && [ "$(wc -l <failed)" -eq "$(wc -l <known)" ]
	ok $? "$file"
done
done_testing
