#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow convert.rst with a stored cluster of version 4. Its addresses are not those of the
# machines, so the replicas are not started.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

before() { case $line in *'systemctl restart'*) false ;; esac; }
checksums() { cksum "$MACHINES"/m[1-4]/var/lib/pbft/r/journal "$MACHINES"/m[1-4]/var/lib/pbft/r/db/data.mdb; }

boot
tar -xJf "$USER_TEST/selftests/released/roles-version4.tar.xz" --no-same-owner || bail "tar fails"
for n in 1 2 3 4; do
	mv "m$((n - 1))" "$MACHINES/m$n/var/lib/pbft" || bail "m$n has no files"
done
truncate -s 8192 "$MACHINES/m4/var/lib/pbft/r/db/data.mdb"
checksums >original

follow operate/convert.rst Converting 'Going back'
for m in m1 m2 m3; do on $m pbftd --dump-head --db /var/lib/pbft/r/db >"head.$m"; done
grep -q 'version 6' head.m1 && cmp head.m1 head.m2 && cmp head.m1 head.m3
ok $? "three machines have the same state, of version 6" head.m1
check "the one with a damaged database has none" [ ! -e "$MACHINES/m4/var/lib/pbft/r/db/data.mdb" ]
check_is "no private key has left its machine" "$(find convert -name '*.key')" ''

follow operate/convert.rst 'Going back' 'If it refuses'
check_is "going back restores every database and journal" "$(checksums)" "$(cat original)"
done_testing
