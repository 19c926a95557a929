#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Until cluster version 3 is enabled, this tree and release 0.1.0c compute the same results and
# state digests from random logs. So do this tree and 0.2.0 until version 4, 0.3.0 until
# version 5, and 0.4.0 until version 6. SEED=N repeats a run.
# shellcheck source=selftests/user/lib.sh disable=SC2317
. "${0%/*}/../lib.sh"

here=$USER_TEST/selftests/user/upgrade
seed=${SEED:-$(date +%s)}

same() { python3 -B "$here/same_results.py" ./execute-log "$bin/execute-log" "$seed" "$@"; }

# build_old [FLAG...]: link execute-log.c with the objects of the released daemon.
build_old()
{
	top=${old%/build/bin}
	rm -f old.a
	flock "$top.lock" \
		find "$top/build/obj" -name '*.o' ! -path '*/userspace/tools/*' ! -path '*/userspace/gateway/*' \
		-exec ar qcsT old.a {} + &&
		cc -D_GNU_SOURCE "$@" -I"$top/userspace/include" -I"$top/uapi" -I"$top/kmod" \
			-I"$top/userspace" -o execute-log "$here/execute-log.c" \
			"$top/selftests/members/fixture.c" old.a -llmdb -linih -lcrypto -lseccomp -lpthread -lm
}

build_release 0.1.0c || skip_all "this tree has no history"
build_old -DBEFORE_0_4_0 -DRELEASE_0_1_0C || bail "execute-log.c cannot be built with the release"
diag "SEED=$seed"
check "all operations, votes and changes of roles, before and after a restore" same mixed
check "a full store, in state format 1" same full
check "pages, deletions and leases at their limits" same large
check "the service kv" same kv
check "plain operations on the service redis" same redis
check "the comparison fails once version 3 is enabled" exits 1 'the releases differ' same switched

{ build_release 0.2.0 && build_old -DBEFORE_0_4_0; } || bail "execute-log.c cannot be built with 0.2.0"
check "version 3: all operations, before and after a restore" same mixed 3
check "version 3: large deletions and a long lease" same deferred 3

{ build_release 0.3.0 && build_old -DBEFORE_0_4_0; } || bail "execute-log.c cannot be built with 0.3.0"
check "version 4: all operations, before and after a restore" same mixed 4
check "version 4: large deletions and a long lease" same deferred 4

{ build_release 0.4.0 && build_old; } || bail "execute-log.c cannot be built with 0.4.0"
check "version 5: all operations, before and after a restore" same mixed 5
check "version 5: large deletions and a long lease" same deferred 5
check "version 5: Redis commands and their dead data" same commands 5
done_testing
