#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests every refusal of the netlink family. The tables are in nl-refusals-*.c, and are checked
# for completeness against the module's source.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/../../lib.sh"

need nl-refusals
need_module
add_netns 0
run_tap in_ns 0 nl-refusals
