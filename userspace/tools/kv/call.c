// SPDX-License-Identifier: GPL-2.0
/* pbft-kv call: submits one raw operation to any service. */
#include <stdlib.h>

#include "lib/util/escape.h"
#include "tool.h"

int call_cluster(struct tool *t, call_fn call, const void *op, u32 len, u8 *status, void **result,
		 u32 *result_len)
{
	const bool shown = waiting(t);
	const int ret = t->open ? pbft_open_client_call(t->open, op, len, t->timeout, status,
							result, result_len) :
				  call(t->client, op, len, t->timeout, status, result, result_len);

	waited(shown);
	if (!ret)
		return EXIT_DONE;
	report_error("%s", t->open ? pbft_open_client_explain(t->open, ret) : pbft_client_explain(t->client, ret));
	return ret == -EMSGSIZE ? EXIT_USAGE : EXIT_CLUSTER;
}

int cmd_call(struct tool *t, int argc, char **argv)
{
	const size_t size = strlen(argv[0]);
	static char text[PBFT_ESCAPED_SIZE(PBFT_OP_MAX)];
	void *result;
	u8 status;
	u32 len;
	int ret;

	if (size > PBFT_OP_MAX) {
		report_error("an operation has at most %d bytes", PBFT_OP_MAX);
		return EXIT_USAGE;
	}
	ret = call_cluster(t, pbft_client_call, argv[0], size, &status, &result, &len);
	if (ret)
		return ret;
	if (status == PBFT_DONE)
		print_value(t, "result", result, len);
	else
		report_error("refused: %s", pbft_escape(text, sizeof(text), result, len));
	free(result);
	return status == PBFT_DONE ? EXIT_DONE : EXIT_NO;
}
