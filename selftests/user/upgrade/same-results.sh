#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The converter's rules and each release compute the same results and state digests from random
# logs, at the highest cluster version of that release. So do the daemon's rules and the previous
# release. SEED=N repeats a run.
# shellcheck source=selftests/user/lib.sh disable=SC2317
. "${0%/*}/../lib.sh"

here=$USER_TEST/selftests/user/upgrade
seed=${SEED:-$(date +%s)}
rules=convert-log

same() { python3 -B "$here/same_results.py" ./execute-log "$bin/$rules" "$seed" "$@"; }

# build_old [FLAG...]: link execute-log.c with the objects of the released daemon.
build_old()
{
	top=${old%/build/bin}
	rm -f old.a
	flock "$top.lock" \
		find "$top/build/obj" -name '*.o' ! -path '*/userspace/tools/*' ! -path '*/userspace/gateway/*' \
		-exec ar qcsT old.a {} + &&
		cc -D_GNU_SOURCE -DRELEASE "$@" -I"$top/userspace/include" -I"$top/uapi" -I"$top/kmod" \
			-I"$top/userspace" -o execute-log "$here/execute-log.c" \
			"$top/selftests/members/fixture.c" old.a -llmdb -linih -lcrypto -lseccomp -lpthread -lm
}

build_release 0.1.0c || skip_all "this tree has no history"
build_old -DBEFORE_0_4_0 -DRELEASE_0_1_0C || bail "execute-log.c cannot be built with the release"
diag "SEED=$seed"
check "all operations, votes and changes of roles, before and after a restore" same mixed
check "a full store" same full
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

{ build_release 0.5.0 && build_old; } || bail "execute-log.c cannot be built with 0.5.0"
check "the converter at version 6" same mixed 6
check "the converter at version 0, by the rules that 0.5.0 has for it" same mixed
rules='execute-log'
check "the daemon at version 6: all operations, before and after a restore" same mixed 6
check "the daemon at version 6: large deletions and a long lease" same deferred 6
check "the daemon at version 6: a full store" same full 6
check "the daemon at version 6: the service kv" same kv 6
check "the daemon at version 6: Redis commands and their dead data" same commands 6
check "the daemon lacks the rules of version 5" exits 1 'the releases differ' same commands 5
done_testing
