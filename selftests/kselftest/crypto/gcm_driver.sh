#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The module uses the crypto API's internal AES-GCM only if the public synchronous one is generic.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

# algorithms NAME: print the priority, driver and references of its synchronous implementations,
# the best one first
algorithms()
{
	awk -v name="$1" '{ field[$1] = $3 }
		$1 == "async" && field["name"] == name && $3 == "no" {
			print field["priority"], field["driver"], field["refcnt"]
		}' /proc/crypto | sort -rn
}

internal_references()
{
	algorithms '__gcm(aes)' | awk '{ sum += $3 } END { print sum + 0 }'
}

need_module
add_netns 0
make_conf 4 Encrypt=yes
check "an instance with encryption is configured" kernel_setconf 0
with=$(internal_references)
in_ns 0 pbftctl del "$NAME"
without=$(internal_references)
public=$(algorithms 'gcm(aes)' | head -n 1)
diag "public: $public; references to internal ones: $with with the instance, $without without"
case "$without $public" in
0\ *) check "without an internal transform, the public one is used" [ -n "$public" ] ;;
*gcm_base*) check "the internal transform replaces the generic one" [ "$with" -gt "$without" ] ;;
*) check_is "the internal transform is left alone" "$with" "$without" ;;
esac
