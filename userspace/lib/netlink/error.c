// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink: the kernel's error messages.
 *
 * The module's own messages are passed on unchanged. Those of netlink's generic validation
 * ("integer out of range") give only an offset in the request, so they are prefixed with the name
 * of the attribute.
 */
#include <errno.h>
#include <stdio.h>

#include "priv.h"

const char *pbft_nl_plain_error(int err)
{
	switch (err) {
	case -EPERM:
		return "not permitted: this needs CAP_NET_ADMIN";
	case -EMSGSIZE:
		return "the netlink message is too long for the socket";
	default:
		return strerror(-err);
	}
}

#define CORE(key, kind, field, flags, json, description, attr, report) \
	[attr] = key,
#define HOST CORE
#define DAEMON(...)

static const char *const attr_names[PBFT_A_MAX + 1] = {
#include "core/base/settings.h"
	[PBFT_A_NAME] = "the name",
	[PBFT_A_SELF] = "the replica's own id",
	[PBFT_A_PRIVATE_KEY] = "the private key",
	[PBFT_A_WEIGHTS] = "Weight",
	[PBFT_A_REPLICA] = "a replica",
	[PBFT_A_CLIENT] = "a client",
	[PBFT_A_SERVICE] = "the service",
	[PBFT_A_NULL_REPLY] = "the null service's reply size",
	[PBFT_A_KEY_ID] = "the key generation",
	[PBFT_A_HEAD] = "the application's log position",
	[PBFT_A_RING] = "the shared-memory ring",
	[PBFT_A_SEQ] = "the sequence number",
	[PBFT_A_DIGEST] = "the digest",
	[PBFT_A_RESULT] = "a result",
	[PBFT_A_PEER_ID] = "the peer's id",
	[PBFT_A_DATA] = "the data",
	[PBFT_A_JOURNAL_FD] = "the journal's descriptor",
	[PBFT_A_JOURNAL_MODE] = "the journal's mode",
	[PBFT_A_RECOVERY] = "the proactive recovery's status",
};

static bool is_general(const char *text)
{
	static const char *const general[] = {
		"Attribute failed policy validation",
		"NLA_F_NESTED is missing",
		"NLA_F_NESTED not expected",
		"Unknown attribute type",
		"Unsupported attribute",
		"binary attribute size out of range",
		"integer out of range",
		"invalid attribute length",
		"reserved bit set",
	};

	for (size_t i = 0; i < ARRAY_SIZE(general); i++)
		if (!strcmp(text, general[i]))
			return true;
	return false;
}

/* Return the name of the attribute at @offset in the message, or NULL if it is unknown. */
static const char *name_at(const struct nlmsghdr *sent, u32 offset)
{
	const struct nlattr *a;
	int rem;

	nl_for_each(a, sent, rem) {
		u32 at = (const char *)a - (const char *)sent;

		if (offset < at || offset >= at + nla_total_size(nla_len(a)))
			continue;
		return nla_type(a) <= PBFT_A_MAX ? attr_names[nla_type(a)] : NULL;
	}
	return NULL;
}

/*
 * Return the offset of the extack attributes in the payload of @nlh. In an NLMSG_ERROR they follow
 * a copy of the request, or only of its header if NLM_F_CAPPED is set.
 */
static int attrs_at(const struct nlmsghdr *nlh)
{
	const struct nlmsgerr *e = nlmsg_data(nlh);
	size_t at = sizeof(*e);

	if (nlh->nlmsg_type == NLMSG_DONE)
		return sizeof(int);
	if (!(nlh->nlmsg_flags & NLM_F_CAPPED) &&
	    e->msg.nlmsg_len > sizeof(e->msg))
		at += NLMSG_ALIGN(e->msg.nlmsg_len - sizeof(e->msg));
	return at < (size_t)nlmsg_datalen(nlh) ? (int)at : nlmsg_datalen(nlh);
}

static void read_extack(const struct nlmsghdr *nlh, const struct nlmsghdr *sent,
			char *text, size_t len)
{
	int at = attrs_at(nlh), rem;
	const struct nlattr *a;
	const char *name = NULL;
	char message[256] = "";
	u32 offset;

	nla_for_each_attr(a, (struct nlattr *)((char *)nlmsg_data(nlh) + at),
			  nlmsg_datalen(nlh) - at, rem) {
		if (nla_type(a) == NLMSGERR_ATTR_MSG)
			snprintf(message, sizeof(message), "%.*s", nla_len(a),
				 (const char *)nla_data(a));
		else if (nla_type(a) == NLMSGERR_ATTR_OFFS && sent &&
			 pbft_nl_u32(a, &offset))
			name = name_at(sent, offset);
	}
	if (!message[0])
		return;
	/*
	 * Netlink's policy checks only the length of PBFT_A_NAME, so a generic error about that
	 * attribute means that the name is too long.
	 */
	if (name == attr_names[PBFT_A_NAME] && is_general(message))
		snprintf(text, len, "the name is longer than %u bytes", PBFT_NAME_MAX);
	else if (name && is_general(message))
		snprintf(text, len, "%s: %s", name, message);
	else
		snprintf(text, len, "%s", message);
}

int pbft_nl_error_of(const struct nlmsghdr *nlh, const struct nlmsghdr *sent,
		     char *text, size_t len)
{
	size_t need = nlh->nlmsg_type == NLMSG_DONE ? sizeof(int) :
		      sizeof(struct nlmsgerr);
	int err;

	if ((size_t)nlmsg_datalen(nlh) < need) {
		snprintf(text, len, "the kernel's answer is malformed");
		return -EBADMSG;
	}
	memcpy(&err, nlmsg_data(nlh), sizeof(err));
	if (err >= 0)
		return 0;
	snprintf(text, len, "%s", pbft_nl_plain_error(err));
	if (nlh->nlmsg_flags & NLM_F_ACK_TLVS)
		read_extack(nlh, sent, text, len);
	return err;
}
