#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests the null service, for which the module itself returns a result of fixed size, without a
# daemon.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need pbftctl pbft-kv
need_module
make_net 4
make_conf 4 CheckpointInterval=16 Window=64
KINDS="k k k k"
for id in 0 1 2 3; do
	kernel_setconf "$id" --service null --null-reply 101 || bail "setconf $id"
	kernel_up "$id" --genesis || bail "up $id"
done
for id in 0 1 2 3; do
	check "replica $id is active" wait_active "$id"
done
check_is "show prints the service" "$(field 0 service) $(field 0 null_reply)" "null 101"
check "a request is answered" kv put alpha one
# The null service returns only zeros, which pbft-kv decodes as success with an empty value.
check_is "the null service's result decodes as an empty value" "$(kv get alpha)" ""
records "$T/many.rec" 1 500
check "500 pipelined requests are answered" kv load "$T/many.rec"
check "checkpoints become stable" wait_field 1 h -ge 16
agree_suite 0 1 2 3
background pbftd ip netns exec "${NS}0" pbftd -i "$NAME" --db "$T/db"
wait_until gone "$PID"
check "a daemon cannot bind to an instance with the null service" grep -q . "$T/pbftd.log"
