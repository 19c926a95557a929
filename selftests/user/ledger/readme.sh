#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The README's transcript of cards and a receipt runs as it is printed, with the test's addresses.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

sed -n '/^acme\$ pbftctl card/,/^```/p' "$USER_TEST/README.md" | sed '$d' >transcript
names='acme birch cedar delta'

# typed LINE [NAME]: run that line in the directory of its prompt, or as the organisation NAME
typed()
{
	line=$(sed -n "$1p" transcript | sed "s/pbft.acme.example/$(machine "$n")/; s/\$ /\n/")
	[ -z "${2-}" ] || line=$(echo "$line" | sed "s/acme/$2/")
	(cd "$(echo "$line" | head -n 1)" && F=${agreed-} sh -c "$(echo "$line" | tail -n 1)") >out 2>err ||
		bail "$line: $(cat err)"
}

n=0
for name in $names; do
	mkdir -p "$name" cards && typed 1 "$name" && cp "$name/$name.card" cards
	n=$((n + 1))
done
cp cards/* delta && typed 2 && cp delta/founding.conf .
agreed=$(pbftctl check founding.conf | sed -n 's/^fingerprint  *//p')
n=0
for name in $names; do
	cp founding.conf "$name" && typed 3 "$name"
	pbftctl join "$name/$(bundle $n)" --userspace --dir m$n >command.$n || bail "$name cannot join"
	run $n --journal-size 256M
	n=$((n + 1))
done
typed 4
typed 5
stop 0 1 2 3
mkdir court && cp acme/proof court && typed 6
sed '1,6d; s/\.\.\.$//' transcript >expected
test -s expected && awk '(getline got <"out") <= 0 || index(got, $0) != 1 { exit 1 }' expected
ok $? "a court without a key or a cluster gets the README's output" out
done_testing
