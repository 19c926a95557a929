#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# make-joined.sh BIN: write the contents of a joined-NAME.tar.xz to the current directory, with the
# programs in BIN. Machines 0 and 1 keep the lists of their first start, and no database.
set -eu
PATH=$1:$PATH
pids=
pbftctl init 127.0.0.1:7390 127.0.0.2:7390 127.0.0.3:7390 127.0.0.4:7390 --set Window=16 \
	--set CheckpointInterval=8 >/dev/null
for m in 0 1 2 3; do
	command=$(pbftctl join "cluster/127.0.0.$((m + 1))_7390.bundle" --userspace --dir m$m)
	cp -a m$m kept$m
	$command --journal-size 16M 2>/dev/null &
	pids="$pids $!"
done
for m in 0 1 2 3; do pbftctl wait m$m/r/db --voting --timeout 60; done
# shellcheck disable=SC2086 # a list
kill $pids
wait
for m in 0 1; do
	find m$m/r/db/members \( -name joined.1 -o -name relayed.1 \) -exec cp {} kept$m/r/db/members \;
done
mv cluster/127.0.0.3_7390.bundle 2.bundle
rm -r cluster m? kept2 kept3
mv kept0 m0
mv kept1 m1
