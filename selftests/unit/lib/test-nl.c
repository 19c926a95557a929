// SPDX-License-Identifier: GPL-2.0
/*
 * What the netlink library sends, and how it reports errors. The mock kernel knows attributes
 * only up to a given number, like an older module.
 */
#include <errno.h>
#include <string.h>

#include "lib/netlink/priv.h"
#include "../tap.h"

int __wrap_pbft_nl_transact(struct pbft_nl *nl, struct nl_msg *msg, nl_message_fn fn,
			    void *arg);

static struct pbft_nl nl;
static struct pbft_cluster cluster;
static const struct pbft_nl_setup setup = { .cluster = &cluster };
static int known;		/* the highest attribute type that the mock module knows */
static u32 asked, taken;	/* messages sent so far; attributes in the last one */

/*
 * Build the error that netlink's policy check returns for @attr in @sent, and let the library parse
 * it.
 */
static int refuse(const struct nlmsghdr *sent, const struct nlattr *attr, const char *words)
{
	struct nlmsgerr e = { .error = -EINVAL, .msg = *sent };
	struct nl_msg *msg = nlmsg_alloc();
	struct nlmsghdr *nlh;
	int rc;

	nlh = nlmsg_put(msg, 0, 0, NLMSG_ERROR, 0, NLM_F_CAPPED | NLM_F_ACK_TLVS);
	nlmsg_append(msg, &e, sizeof(e), NLMSG_ALIGNTO);
	nla_put_string(msg, NLMSGERR_ATTR_MSG, words);
	nla_put_u32(msg, NLMSGERR_ATTR_OFFS, (const char *)attr - (const char *)sent);
	rc = pbft_nl_error_of(nlh, sent, nl.error, sizeof(nl.error));
	nlmsg_free(msg);
	return rc;
}

int __wrap_pbft_nl_transact(struct pbft_nl *to, struct nl_msg *msg, nl_message_fn fn,
			    void *arg)
{
	const struct nlmsghdr *nlh = nlmsg_hdr(msg);
	const struct nlattr *a;
	int rem, rc = 0;

	asked++;
	taken = 0;
	nl_for_each(a, nlh, rem) {
		taken++;
		if (nla_type(a) > known)
			rc = rc ?: refuse(nlh, a, "Unknown attribute type");
		else if (nla_type(a) == PBFT_A_NAME && nla_len(a) > PBFT_NAME_MAX + 1)
			rc = rc ?: refuse(nlh, a, "Attribute failed policy validation");
		else if (nla_type(a) == PBFT_A_MTU && nla_get_u32(a) == 1)
			rc = rc ?: refuse(nlh, a, "integer out of range");
	}
	nlmsg_free(msg);
	return rc;
}

static bool error_is(const char *want)
{
	diag("%s", pbft_nl_error(&nl));
	return !strcmp(pbft_nl_error(&nl), want);
}

/* Send a SET command to a mock module that knows only the attribute types up to @last. */
static int set(int last)
{
	known = last;
	asked = 0;
	return pbft_nl_set(&nl, "x", &setup);
}

static void test_older(void)
{
	u32 all;

	ok(!set(PBFT_A_MAX) && asked == 1, "a current module is sent all attributes");
	all = taken - 4;
	ok(!set(PBFT_A_LEAVING) && taken == all + 3,
	   "a module without encryption is sent all other attributes");
	cluster.encrypt = 1;
	ok(set(PBFT_A_LEAVING) == -EINVAL && error_is("Encrypt: Unknown attribute type"),
	   "SET fails if the cluster is encrypted and the module lacks encryption");
	cluster.encrypt = 0;
	ok(!set(PBFT_A_TURN) && taken == all + 1,
	   "a module without fault models and weights is sent all other attributes");
	cluster.cfg.weight[3] = 2;
	ok(set(PBFT_A_TURN) == -EINVAL,
	   "SET fails if a replica has a weight and the module lacks weights");
	cluster.cfg.weight[3] = 0;
	ok(!set(PBFT_A_ROOM) && taken == all,
	   "a module without proposer rotation is sent all other attributes");
	cluster.cfg.turn = 1;
	ok(set(PBFT_A_ROOM) == -EINVAL && error_is("Turn: Unknown attribute type"),
	   "SET fails if Turn is on and the module lacks proposer rotation");
	cluster.cfg.turn = 0;
	ok(!set(PBFT_A_RECOVERY) && taken == all - 1,
	   "a module without unordered reads is sent all other attributes");
	ok(!set(PBFT_A_FETCH_TOTAL) && taken == all - 2,
	   "a module without proactive recovery is sent all other attributes");
	cluster.recovery = PBFT_RECOVERY_MIN;
	ok(!set(PBFT_A_RECOVERY) && taken == all - 1,
	   "SET with Recovery succeeds on an older module that supports it");
	ok(set(PBFT_A_FETCH_TOTAL) == -EINVAL && error_is("Recovery: Unknown attribute type"),
	   "SET fails if Recovery is on and the module lacks it");
	cluster.recovery = 0;
	cluster.mtu = 1;
	ok(set(PBFT_A_MAX) == -EINVAL && asked == 1 && error_is("Mtu: integer out of range"),
	   "an out-of-range attribute is reported by name, without a retry");
	cluster.mtu = 0;
}

static void test_name(void)
{
	ok(pbft_nl_down(&nl, "abcdefghijklmnopqrstuvwxyzabcdef") == -EINVAL &&
	   error_is("the name is longer than 31 bytes"),
	   "an instance name of 32 bytes is rejected with an explanation");
	ok(!pbft_nl_down(&nl, "abcdefghijklmnopqrstuvwxyzabcde"),
	   "an instance name of 31 bytes is accepted");
}

int main(void)
{
	test_older();
	test_name();
	return done_testing();
}
