// SPDX-License-Identifier: GPL-2.0
/*
 * Confines each open (unregistered) client of the key-value store to the keys that begin with
 * "open/<the client's public key>/".
 */
#include <pbft/key.h>

#include "open_clients.h"

#define PREFIX_LEN	((u32)sizeof("open//") - 1 + PBFT_KEY_TEXT_LEN)

struct name {
	char s[PREFIX_LEN + PBFT_KV_KEY_MAX + 1];
	u32 len;
};

static struct name namespaced_key(const u8 *open_key, const u8 *key, u32 len)
{
	char text[PBFT_KEY_TEXT_LEN + 1];
	struct name n = { .len = PREFIX_LEN + len };

	pbft_key_to_text(text, open_key);
	sprintf(n.s, "open/%s/", text);
	if (len)
		memcpy(n.s + PREFIX_LEN, key, len);
	return n;
}

/* Re-encode @p with its keys in the client's namespace. Return the length, or -errno. */
static int add_namespace(const u8 *open_key, const struct pbft_kv_parsed *p, u8 *out, size_t cap)
{
	const struct name key = namespaced_key(open_key, p->key, p->klen);
	const struct name from = namespaced_key(open_key, p->from, p->flen);

	switch (p->op) {
	case PBFT_KV_PUT:
		return pbft_kv_put(out, cap, key.s, key.len, p->value, p->vlen);
	case PBFT_KV_GET:
		return pbft_kv_get(out, cap, key.s, key.len);
	case PBFT_KV_DELETE:
		return pbft_kv_delete(out, cap, key.s, key.len);
	case PBFT_KV_CAS:
		return pbft_kv_cas(out, cap, key.s, key.len, p->old, p->olen, p->have_old, p->value,
				   p->vlen);
	case PBFT_KV_LIST:
		return pbft_kv_list(out, cap, key.s, key.len, from.s, from.len, p->limit);
	default:
		return pbft_kv_echo(out, cap, 0, p->limit);
	}
}

static int invalid(struct pbft_op *op, u8 why)
{
	op->status = PBFT_ST_APP_ERROR;
	op->result.out[0] = PBFT_KV_INVALID;
	op->result.out[1] = why;
	op->result.len = 1 + !!why;
	return 0;
}

/*
 * Strip the client's namespace from the keys in a LIST result. Pairs that do not fit into
 * PBFT_OPEN_RESULT_MAX bytes are left for the client's next LIST.
 */
static void shorten_list(struct pbft_kv_writer *result)
{
	u8 pairs[PBFT_OPEN_RESULT_MAX - 2];
	struct pbft_kv_writer w = { pairs, sizeof(pairs), 0 };
	struct pbft_kv_reader r;
	const u8 *key, *value;
	u32 klen, vlen;

	pbft_kv_read_init(&r, result->out + 2, result->len - 2);
	while (!pbft_kv_read_string(&r, &key, &klen) && !pbft_kv_read_string(&r, &value, &vlen)) {
		if (w.cap - w.len < 8 + klen - PREFIX_LEN + vlen) {
			if (!w.len)
				return;
			result->out[1] = 1;
			break;
		}
		pbft_kv_write_string(&w, key + PREFIX_LEN, klen - PREFIX_LEN);
		pbft_kv_write_string(&w, value, vlen);
	}
	memcpy(result->out + 2, pairs, w.len);
	result->len = 2 + w.len;
}

int pbft_confined_execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	u8 bytes[PBFT_OPEN_OP_MAX + 2 * PREFIX_LEN];
	struct pbft_op moved = *op;
	struct pbft_kv_parsed p;
	int ret;

	if (pbft_kv_parse(&p, op->data, op->len))
		return invalid(op, 0);
	ret = add_namespace(op->open_key, &p, bytes, sizeof(bytes));
	if (ret < 0)
		return invalid(op, PBFT_KV_LONG);
	moved.data = bytes;
	moved.len = ret;
	ret = s->execute(s, &moved);
	if (ret)
		return ret;
	op->status = moved.status;
	op->result = moved.result;
	if (p.op == PBFT_KV_LIST && op->status == PBFT_ST_OK)
		shorten_list(&op->result);
	return op->result.len > PBFT_OPEN_RESULT_MAX ? invalid(op, PBFT_KV_LARGE) : 0;
}
