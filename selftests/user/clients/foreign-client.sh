#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A client that was written from the documentation alone works with the cluster.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

# foreign CLIENT COMMAND...: run wire_client.py, which shares no code with libpbft, as this client
foreign()
{
	id=$1
	shift
	timeout 60 python3 -IS "$USER_TEST/selftests/user/clients/wire_client.py" cluster.conf \
		"$id" "keys/client-$id.key" "$@"
}

# status WANTED COMMAND...: succeed if the command exits with the status WANTED
status()
{
	want=$1
	shift
	"$@" >out 2>&1
	got=$?
	[ $got = "$want" ] || { echo "# status $got, wanted $want: $(tail -n 1 out)" && return 1; }
}

# A value that is long enough to need several datagrams.
long=$(seq 1000 | tr '\n' ' ')

# Check each operation of the foreign client against the running cluster.
works()
{
	check "the independent client stores a value" foreign 102 put colour red
	[ "$(kv 100 get colour)" = red ] && kv 100 put colour blue && [ "$(foreign 102 get colour)" = blue ]
	ok $? "the independent client and pbft-kv read each other's writes"
	status 1 foreign 102 get none && status 1 foreign 102 del none && status 2 foreign 102 cas colour red green &&
		foreign 102 cas colour blue green && foreign 102 cas new - value && [ "$(kv 100 get colour)" = green ]
	ok $? "the independent client handles missing keys, and cas with and without a conflict"
	foreign 102 put long "$long" && [ "$(kv 100 get long)" = "$long" ] && [ "$(foreign 102 get long)" = "$long" ]
	ok $? "the independent client writes and reads a value of several datagrams"
	[ "$(foreign 102 list '')" = "$(kv 100 list)" ] && [ "$(foreign 102 list lo)" = long ]
	ok $? "the independent client lists keys over several pages"
}

check "the example in the documentation is right" \
	python3 -B "$USER_TEST/selftests/user/clients/wire_example.py" \
	"$USER_TEST/Documentation/develop/wire-format.rst"
plain_cluster
start_all
works
kill -9 "$(echo "$pids" | awk '{ print $1 }')"
check "the independent client finds the new primary after the old one is killed" \
	foreign 102 put colour white
[ "$(foreign 102 get colour)" = white ]
ok $? "a new run of the independent client reads the value after the view change"

stop_all
port=$((port + 4))
rm -rf keys db.*
new_cluster Window=16 CheckpointInterval=8 Encrypt=no	# the client has no cipher
start_all --tentative --generation 3
works
done_testing
