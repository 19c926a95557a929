#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Fails each allocation of module loading in turn. A failed load must leave nothing behind, and
# the final load must give a working module.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/../../lib.sh"
. "$(dirname "$0")/../../lib-fail.sh"

need mod-failnth
need_unloading
need_injection
check "the module is unloaded" wait_until unload_module
run_tap mod-failnth "$(module_file)" pbft
need_module
make_net 4
make_conf 4
start_cluster n n n n
check "a cluster works with the module after the failed loads" kv put alpha one
