// SPDX-License-Identifier: GPL-2.0
/*
 * Enforces roles on key-value operations, on reads of published records, and on the operations of
 * custom services. The services mvcc and redis check the operations in their own formats. No check
 * looks at the state, so a refusal reveals nothing about it.
 */
#include "access.h"

/* The permission that an operation needs. */
struct need {
	enum pbft_access access;
	const char *what;	/* NULL: none is checked here */
	const void *key;
	u32 len;
};

static struct need need_of_kv(const void *op, u32 len)
{
	struct pbft_kv_parsed p;

	if (pbft_kv_parse(&p, op, len) || p.op == PBFT_KV_ECHO)
		return (struct need){ 0 };
	if (p.op == PBFT_KV_LIST)
		return (struct need){ PBFT_ACCESS_READ, "all keys with the prefix", p.key, p.klen };
	return (struct need){
		p.op == PBFT_KV_GET ? PBFT_ACCESS_READ : PBFT_ACCESS_WRITE, "the key", p.key, p.klen,
	};
}

static struct need need_of(const struct pbft_store *st, enum pbft_handler handler, const void *op,
			   u32 len)
{
	const struct pbft_service_ops *s = pbft_service_of(st);

	if (handler == PBFT_HANDLER_FOLLOW)
		return (struct need){
			PBFT_ACCESS_READ, "the published prefix", s->publishes, strlen(s->publishes),
		};
	if (handler != PBFT_HANDLER_SERVICE)
		return (struct need){ 0 };
	if (s->confines)
		return need_of_kv(op, len);
	/* Only a custom service knows what its operation accesses, or whether it writes. */
	return (struct need){ PBFT_ACCESS_WRITE, "the operation", op, len };
}

static bool allows(const struct pbft_role *role, struct need n)
{
	return !n.what || pbft_role_allows_key(role, n.access, n.key, n.len);
}

bool pbft_access_refuse(struct pbft_op *op, enum pbft_handler handler)
{
	const struct need n = need_of(op->st, handler, op->data, op->len);
	char text[2 + PBFT_ROLE_REFUSAL_MAX];

	if (allows(op->role, n))
		return false;
	text[0] = PBFT_KV_INVALID;
	text[1] = PBFT_KV_DENIED;
	pbft_role_refusal(text + 2, op->role, n.access, n.what, n.key ?: "", n.len);
	pbft_op_refuse(op, pbft_service_of(op->st)->confines ? text : text + 2);
	return true;
}

bool pbft_reaches_service(const struct pbft_store *st, const struct pbft_planned *p)
{
	return p->handler == PBFT_HANDLER_SERVICE &&
	       (!p->role || allows(p->role, need_of(st, p->handler, p->req.op, p->req.op_len)));
}
