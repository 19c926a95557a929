#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Wireshark's dissector reads a capture of four replicas, with a long value and a view change.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # called by within
. "${0%/*}/../lib.sh"

skip_without tshark
dumpcap -i lo -L >out 2>&1 || skip_all 'this user may not capture on loopback'

ports=$port-$((port + 3))
dumpcap -q -P -i lo -B 32 -f "udp portrange $ports" -w - >wire.pcap 2>dumpcap.log &
capture=$!
pids="$pids $capture"
within 60 [ -s wire.pcap ] || bail "dumpcap does not begin: $(cat dumpcap.log)"

plain_cluster
for i in 3 2 1 0; do start $i --genesis; done
long=$(seq 2000 | tr '\n' ' ')
kv 100 put long "$long" || bail "the cluster does not answer: $(tail -n 1 log.0)"
kill -9 "$pid"
check "a long value can be read after the primary is killed" [ "$(kv 100 get long)" = "$long" ]
moves_on() { kv 100 put other 1 && at_least 1 h 8; }
within 60 moves_on || bail "there is no stable checkpoint"
kv 100 put other the-last-value || bail "no answer"
within 60 grep -qa the-last-value wire.pcap || bail "dumpcap does not follow"
kill "$capture"
wait "$capture"

check "the dissector reads the captured packets and finds none malformed" \
	python3 -B "$USER_TEST/selftests/wireshark/captured.py" wire.pcap "$ports"

unset MAKEFLAGS MAKELEVEL
make -s -C "$USER_TEST" install PREFIX="$dir/opt" >make.log 2>&1 || bail "make install: $(cat make.log)"
HOME=$dir tshark -n -X lua_script:opt/lib/wireshark/plugins/pbft.lua -o "pbft.ports:$ports" \
	-r wire.pcap -Y 'pbft.result_len > 8000' -T fields -e pbft.result >results 2>err
check "the installed dissector reassembles the long value from its fragments" \
	grep -qF "$(printf %s "$long" | od -An -v -tx1 | tr -d ' \n')" results
done_testing
