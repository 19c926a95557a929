// SPDX-License-Identifier: GPL-2.0
/* Netlink: sends the health query (PBFT_CMD_SURVEY), and encodes and decodes its answer. */
#include <errno.h>

#include "priv.h"

struct health_arg {
	struct pbft_nl *nl;
	struct pbft_health_query *s;
};

/* Copy @size bytes from @a. It may be longer, because a later release may append fields. */
static bool copy_attr(void *to, size_t size, const struct nlattr *a)
{
	return (size_t)nla_memcpy(to, a, size) == size;
}

static int on_health(void *arg, struct nlmsghdr *nlh)
{
	struct health_arg *sa = arg;
	struct pbft_health_query *s = sa->s;
	const struct nlattr *a;
	bool good = true;
	u32 phases = 0;
	int rem;

	nl_for_each(a, nlh, rem) {
		if (nla_type(a) == PBFT_A_SELF)
			good &= pbft_nl_u32(a, &s->self);
		else if (nla_type(a) == PBFT_A_WEIGHTS)
			good &= copy_attr(s->weight, sizeof(s->weight), a);
		else if (nla_type(a) == PBFT_A_SEEN)
			good &= s->n < PBFT_N_MAX &&
				copy_attr(&s->seen[s->n++], sizeof(s->seen[0]), a);
		else if (nla_type(a) == PBFT_A_TIMES && phases < PBFT_PHASES)
			good &= copy_attr(&s->times[phases++], sizeof(s->times[0]), a);
	}
	return good ? 0 : pbft_nl_fail(sa->nl, -EBADMSG, "the replica's health report is malformed");
}

int pbft_nl_health_query(struct pbft_nl *nl, const char *name, struct pbft_health_query *s,
			 bool ask)
{
	struct nl_msg *msg = pbft_nl_named(nl, PBFT_CMD_SURVEY, name);
	struct health_arg sa = { nl, s };
	int rc;

	memset(s, 0, sizeof(*s));
	if (msg && !ask)
		nla_put_flag(msg, PBFT_A_PASSIVE);
	rc = msg ? pbft_nl_transact(nl, msg, on_health, &sa) : -ENOMEM;
	if (rc == -EOPNOTSUPP)
		return pbft_nl_fail(nl, rc, NL_OLD_MODULE);
	if (!rc && s->self >= s->n)
		return pbft_nl_fail(nl, -EBADMSG, "the replica's health report is malformed");
	return rc;
}

int pbft_nl_health_put(struct nl_msg *msg, const struct pbft_health_query *s)
{
	int rc = nla_put_u32(msg, PBFT_A_SELF, s->self);

	rc |= nla_put(msg, PBFT_A_WEIGHTS, sizeof(s->weight), s->weight);
	for (u32 i = 0; i < s->n; i++)
		rc |= nla_put(msg, PBFT_A_SEEN, sizeof(s->seen[i]), &s->seen[i]);
	for (u32 i = 0; i < PBFT_PHASES; i++)
		rc |= nla_put(msg, PBFT_A_TIMES, sizeof(s->times[i]), &s->times[i]);
	return rc;
}
