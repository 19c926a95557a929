#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A service that iterates gets pages of records, in C and in Python, and cannot tell.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without python3
command -v "${CC:-cc}" >/dev/null || skip_all 'there is no C compiler'
here=$USER_TEST/selftests/user/services
seed=${SEED:-$(date +%s)}
diag "SEED=$seed"

# Both services take the steps that service_pages.py describes.
cat >steps.c <<-'END'
	#include <pbft/service.h>
	#include <stdio.h>
	#include <stdlib.h>
	static int execute(struct pbft_op *op, struct pbft_bytes request)
	{
		struct pbft_bytes at[8] = { { "", 0 } }, value;
		static const char zeros[60416];
		char *steps = strdup(request.data), *step, text[300];

		for (step = strtok(steps, " "); step; step = strtok(NULL, " ")) {
			const int i = step[1] - '0';

			if (*step == 'p') {
				value = (struct pbft_bytes){ zeros, strtoul(step + 1, &step, 10) };
				pbft_put(op, pbft_text(step), value);
			} else if (*step == 'd') {
				pbft_delete(op, pbft_text(step + 1));
			} else if (*step == 'n') {
				pbft_next(op, pbft_text(step + 2), &at[i], &value);
				sprintf(text, "%s=%zu ", (const char *)at[i].data, value.len);
				pbft_reply(op, pbft_text(text));
			} else {
				pbft_refuse(op, "no");
			}
		}
		free(steps);
		return 0;
	}
	const struct pbft_service pbft_service = { sizeof(pbft_service), "steps", execute };
END
"${CC:-cc}" -I "$USER_TEST/userspace/include" -shared -fPIC -o steps.so steps.c || bail "steps.c does not build"
cp -r "$USER_TEST/userspace/python/pbft" .
cat >steps.py <<-'END'
	#!/usr/bin/python3
	import re
	from pbft import service

	def execute(state, operation, about):
	    loops, out = {}, ""
	    for step in operation.decode().split():
	        if step[0] == "p":
	            size, key = re.fullmatch(r"p(\d+)(.*)", step).groups()
	            state.put(key, bytes(int(size)))
	        elif step[0] == "d":
	            state.delete(step[1:])
	        elif step[0] == "n":
	            key, value = next(loops.setdefault(step, state.list(step[2:])), (b"", b""))
	            if not key:
	                del loops[step]
	            out += f"{key.decode()}={len(value)} "
	        else:
	            raise service.Refuse("no")
	    return out

	service.run("steps", execute)
END
chmod +x steps.py

export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
export PYTHONDONTWRITEBYTECODE=1 PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-102.key
new_cluster Window=32 CheckpointInterval=16
for service in "$dir/steps.so" "exec:$dir/steps.py"; do
	for i in 0 1 2 3; do start $i --genesis --service "$service" --service-time 2min; done
	all_ready
	check "${service##*/} gets from pbftd what a model predicts" python3 "$here/service_pages.py" "$seed"
	stop_all
	rm -rf db.* status.*
done
check "steps.so asks rarely, and needs no pages" python3 "$here/service_pages.py" "$seed" "$bin/pbft-service" ./steps.so
check "so does steps.py" python3 "$here/service_pages.py" "$seed" ./steps.py
done_testing
