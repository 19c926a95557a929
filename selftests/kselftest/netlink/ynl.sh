#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The kernel's ynl, which knows only the YAML specification, administers a replica and acts as its
# daemon. The checks are in ynl-client.py.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# A VM and the installed tests have ynl and its schema beside our files, and a checkout in build/.
top=$LIB_DIR/..
ynl=$top/ynl linux=$top
if [ ! -d "$ynl" ] && [ -x "$top/scripts/kernels/fetch-tools" ]; then
	linux=$(cd "$top" && realpath "$(scripts/kernels/fetch-tools)")
	ynl=$linux/tools/net/ynl
fi
[ -d "$ynl" ] || skip_rest "there is no ynl"
need /usr/bin/python3
/usr/bin/python3 -c 'from importlib.util import find_spec as f; assert f("yaml") and f("jsonschema")' \
	2>/dev/null || skip_rest "ynl needs python3-yaml and python3-jsonschema"
need_module
make_net 4
make_conf 4 Timeout=3600s TimeoutMax=3600s Heartbeat=600s
sed '/^Timeout/d; /^Heartbeat/d' "$CONF" >"$T/client.conf"
start_cluster n n n x
kernel_setconf 3 || bail "setconf 3"
run_tap in_ns 3 env PYTHONPATH="$ynl" timeout "$WAIT_MAX" /usr/bin/python3 -Bu -Xutf8 \
	"$(dirname "$0")/ynl-client.py" "$top/Documentation/netlink/specs/pbft.yaml" \
	"$linux/Documentation/netlink/genetlink-legacy.yaml" \
	ip netns exec "${NS}c" pbft-kv -c "$T/client.conf" -k "$KEYS/client-100.key" -q -t "$WAIT_MAX"
