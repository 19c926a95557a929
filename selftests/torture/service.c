// SPDX-License-Identifier: GPL-2.0
/*
 * An external service with the put, get and delete of the key-value store, so that the same
 * workloads run on it. Each put also stores its agreed time and client id, so that a replica that
 * passes its service a different time or id diverges in its state digest.
 */
#include <pbft/service.h>

enum { PUT = 1, GET, DELETE };

static int take_string(struct pbft_bytes *from, struct pbft_bytes *string)
{
	const uint8_t *p = from->data;

	if (from->len < 4)
		return -1;
	string->len = p[0] | p[1] << 8 | p[2] << 16 | (size_t)p[3] << 24;
	if (string->len > from->len - 4)
		return -1;
	string->data = p + 4;
	*from = (struct pbft_bytes){ p + 4 + string->len, from->len - 4 - string->len };
	return 0;
}

static int execute(struct pbft_op *op, struct pbft_bytes request)
{
	const uint8_t *code = request.data;
	struct pbft_bytes rest = { code + 1, request.len - 1 }, key, value;
	uint8_t head[5] = { 0 };
	uint64_t origin[2];

	if (!request.len || take_string(&rest, &key))
		return pbft_refuse(op, "the operation has no key");
	if (*code == PUT && !take_string(&rest, &value)) {
		origin[0] = pbft_time(op);
		origin[1] = pbft_client(op);
		pbft_put(op, key, value);
		pbft_put(op, pbft_text("last put"), (struct pbft_bytes){ origin, sizeof(origin) });
	} else if (*code != GET && *code != DELETE) {
		return pbft_refuse(op, "the operation is not put, get or delete");
	} else if (!pbft_get(op, key, &value)) {
		head[0] = 1;
	} else if (*code == DELETE) {
		pbft_delete(op, key);
	} else {
		head[1] = value.len;
		head[2] = value.len >> 8;
		pbft_reply(op, (struct pbft_bytes){ head, sizeof(head) });
		pbft_reply(op, value);
		return 0;
	}
	pbft_reply(op, (struct pbft_bytes){ head, 1 });
	return 0;
}

const struct pbft_service pbft_service = {
	.size = sizeof(pbft_service), .name = "torture", .execute = execute,
};
