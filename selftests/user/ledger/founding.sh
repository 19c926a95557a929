#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A dishonest coordinator gains nothing, and cards survive mail.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

at() { (cd "$1" && shift && pbftctl "$@") >out; }
fingerprint() { pbftctl check "$1" 2>/dev/null | sed -n 's/^fingerprint  *//p'; }
found() { file=$1 && shift && ctl init -o "$file" "$@"; }
not_joined() { exits 1 "$1" at acme join "../$2" --fingerprint "$3" && [ ! -e acme/cluster/cluster.conf ]; }
described() { pbftctl check "$1" 2>&1 | grep -q -e "$2"; }

for name in acme birch cedar delta eve; do
	{ mkdir $name && at $name card $name $name.example && cp $name/$name.card .; } || bail "there is no card"
done
set -- acme.card birch.card cedar.card delta.card
found agreed.conf "$@" || bail "init fails: $(cat err)"
agreed=$(fingerprint agreed.conf)
check "three of four must sign" described agreed.conf '^3 of 4 administrators'
found five.conf "$@" eve.card
check "and three of five" described five.conf '^3 of 5 administrators'

check "each line that is changed or removed is refused, or shown with another fingerprint" \
	python3 "$USER_TEST/selftests/user/ledger/each_line.py" agreed.conf
check "a further card is shown" described five.conf 'eve'
check "and does not have the agreed fingerprint" not_joined 'fingerprint' five.conf "$agreed"
check "which the message does not give away" sh -c "! grep -q $(fingerprint five.conf) out err"
found weak.conf "$@" --set Approvals=1 --set Encrypt=no
check "a lower threshold is a warning" described weak.conf 'warning: acme alone can sign'
check "so is plaintext" described weak.conf 'warning: .*plaintext'
found half.conf "$@" --set Approvals=2
check "so is one that is no majority" described half.conf 'warning: .*no majority'
{ sed '/^#: Fingerprint/d' agreed.conf && printf '\n[Admin]\nId = 9\nSignKey = %s\n' "$(sed -n 's/^Admin = //p' eve.card)"; } >unowned.conf
check "so is an administrator without a name" described unowned.conf 'no organisation owns 1 of the administrators'
sed '/^#: Fingerprint/d; s/^#: Role = delta/#: Role = acme/' agreed.conf >borrowed.conf
check "so is a client with another's role" described borrowed.conf 'warning: .*delta.* rights of .* acme'
found heavy.conf "$@" eve.card --weights 2,2,2,2,3 --set Faults=2
check "so is a party that outweighs the others" described heavy.conf 'warning: the others must trust eve'
found again.conf "$@"
check "two files from the same cards have different fingerprints" not_joined fingerprint again.conf "$agreed"
sed '/^#: Fingerprint/d; /^#: Role = delta/,/^$/{/^#:/d}' agreed.conf >open.conf
check "a client without a role is shown" described open.conf 'delta.*may read and write everything'

key_of() { sed -n "s/^$2 = //p" "$1.card" | cut -d ' ' -f "$3"; }
for field in 'Admin 1' 'Client 1' 'Machine 1' 'Machine 2' 'Machine 3'; do
	# shellcheck disable=SC2086 # two words
	sed "/^#: Fingerprint/d; s|$(key_of acme $field)|$(key_of eve $field)|" agreed.conf >swapped.conf
	check "join refuses a file with another $field than its card, whatever the fingerprint" \
		not_joined 'card' swapped.conf "$(fingerprint swapped.conf)"
done

same_card() { [ "$(pbftctl check "$1" 2>&1 | sed 1d)" = "$(pbftctl check acme.card | sed 1d)" ]; }
{ printf '\357\273\277\n' && sed 's/$/\r\n\r/' acme.card; } >windows.card
check "a card survives CRLF, a byte-order mark and blank lines" same_card windows.card
{ echo 'Dear all,' && sed 's/^/> /' acme.card | fold -s -w 72 && echo 'Regards'; } >quoted.card
check "and being quoted and folded in a message" same_card quoted.card
cp acme.card acme.card.txt
check "a renamed card is not taken for a machine" found renamed.conf acme.card.txt birch.card cedar.card delta.card
sed 's/acme.example/acne.example/' acme.card >damaged.card
check "damage is named" exits 1 'damaged.card.*\(damaged\|changed\)' pbftctl init damaged.card birch.card
head -n -1 acme.card >short.card
check "so is a missing end" exits 1 'short.card.*Signature' pbftctl init short.card birch.card
check "a card given twice is refused" exits 1 'same\|twice' pbftctl init acme.card windows.card
check "cards do not mix with machines" exits 2 'card' pbftctl init acme.card m1
sed 's/^/> /; s/$/\r/' agreed.conf >mailed.conf
check "the founding file survives mail too" at acme join ../mailed.conf --fingerprint "$agreed"
check "joining twice is harmless" at acme join ../agreed.conf --fingerprint "$agreed"
done_testing
