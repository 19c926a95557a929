#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Basic operation of four kernel replicas, each with its daemon.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

make_net 4
# The timeout is long, so that a slow machine causes no view change.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s
start_cluster k k k k
client_suite 300
check "two programs share a key" shared_key
agree_suite 0 1 2 3
check "the stable checkpoint advances" wait_field 0 h -ge 16
check "no view change has occurred" field_is 3 view -eq 0
