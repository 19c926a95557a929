// SPDX-License-Identifier: GPL-2.0
/* An operation for a service that we know nothing of. */
#include <stdlib.h>

#include "tool.h"

int cmd_call(struct tool *t, int argc, char **argv)
{
	const size_t size = strlen(argv[0]);
	void *result;
	bool shown;
	u8 status;
	u32 len;
	int ret;

	if (size > PBFT_OP_MAX) {
		complain("an operation has at most %d bytes", PBFT_OP_MAX);
		return EXIT_USAGE;
	}
	shown = waiting(t);
	ret = pbft_client_call(t->client, argv[0], size, t->timeout, &status, &result, &len);
	waited(shown);
	if (ret) {
		complain("%s", pbft_client_explain(t->client, ret));
		return EXIT_CLUSTER;
	}
	if (status == PBFT_DONE)
		print_value(t, "result", result, len);
	else
		complain("refused: %.*s", (int)len, (const char *)result);
	free(result);
	return status == PBFT_DONE ? EXIT_DONE : EXIT_NO;
}
