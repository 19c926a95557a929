#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-kv answers mistyped commands and the habits of etcdctl with a cause and a remedy.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

while IFS='|' read -r arguments message; do
	# shellcheck disable=SC2086 # several arguments
	check "$arguments" exits 2 "$message" "$bin/pbft-kv" $arguments
done <<'END'
get k -w json|-w is an option of etcdctl: use --json
-w json get k|-w is an option of etcdctl: use --json
watch k -wjson|use --json
get k --write-out=json|use --json
get k --prefix --keys-only|use "list
get k --print-value-only|leave it out
--endpoints=127.0.0.1:2379 get k|cluster file
get k -0|too many arguments: an option with one dash goes before
get a z|too many arguments: "range KEY END" reads a range
put k|too few arguments: "put --file - KEY"
put k two words|needs quotation marks
lock|too few arguments; usage: pbft-kv ... lock NAME
wacth k|no command "wacth" (did you mean "watch"?)
delete k|did you mean "del"
endpoint health|no command "endpoint": use "status"
snapshot save f|use "pbftctl snapshot"
END
done_testing
