#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# No byte of an archive or of a signed snapshot can be changed.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

each_byte()
{
	PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$USER_TEST/userspace/python \
		python3 "$USER_TEST/selftests/user/ledger/each_byte.py" file "$1"
}

join_all
cp cluster/cluster.conf first.conf
{ ctl snapshot save backup && app receipt first && app del first && agree rekey &&
	app log archive; } >printed || bail "there are no proofs: $(cat err)"
stop_all
check "an archive" each_byte archive
check "a snapshot" each_byte backup
done_testing
