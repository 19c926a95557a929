#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Go's libraries for signed notes and transparency logs accept real receipts and archives.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

need go
GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE=$USER_TEST/build/go-cache \
	go build -o verify "$USER_TEST/selftests/ledger/verify.go" || bail "the verifier is not built"
verify() { ./verify "$(sed -n 's/^#: Fingerprint = //p' cluster/cluster.conf)" "$1"; }
proved() { app receipt "$1" >proof && verify proof; }
puts() { seq "$1" "$2" | sed 's/.*/key-&\tvalue-&/' | app load - >/dev/null; }

join_all --weights 3,3,2,2
check_is "the first entry of a tree" "$(proved first)" 1
puts 1 300 && app del first >/dev/null && app log archive >out
for n in 1 2 3; do check_is "a later one" "$(proved key-$n)" value-$n; done
{ agree rekey && agree rekey; } || bail "the epoch does not change: $(cat err)"
check_is "one of the third epoch" "$(proved key-4)" value-4
app log archive >out
check_is "an archive" "$(verify archive)" 307
sed -i s/key-17/key-71/ archive/000001/entries
check "but not an altered one" exits 1 'another root' verify archive

puts 301 310 && app compact "$(app revision)" >/dev/null
begins_late() { rm -rf late && app log late >out 2>err && [ "$(head -n 1 late/000001/frontier)" -gt 300 ]; }
within 120 begins_late
check_is "an archive that begins within the tree" "$(verify late)" "$(wc -l <late/000001/entries)"
done_testing
