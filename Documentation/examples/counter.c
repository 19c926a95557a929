// SPDX-License-Identifier: GPL-2.0
/*
 * An example service. Each operation is a name, and returns how often that name has been sent.
 * cc -shared -fPIC -o counter.so counter.c && pbftd --service ./counter.so ...
 */
#include <pbft/service.h>
#include <stdio.h>
#include <stdlib.h>

static int execute(struct pbft_op *op, struct pbft_bytes name)
{
	struct pbft_bytes count;
	char text[24];

	pbft_get(op, name, &count);
	snprintf(text, sizeof(text), "%llu", strtoull(count.data, NULL, 10) + 1);
	pbft_put(op, name, pbft_text(text));
	pbft_reply(op, pbft_text(text));
	return 0;
}

const struct pbft_service pbft_service = {
	.size = sizeof(pbft_service), .name = "counter", .execute = execute,
};
