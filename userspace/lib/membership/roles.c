// SPDX-License-Identifier: GPL-2.0
/* Decides whether a role allows a key or a range of keys. */
#include <pbft/kv.h>
#include <stdio.h>

#include "roles.h"

int pbft_prefix_compare(struct pbft_prefix a, struct pbft_prefix b)
{
	const u32 len = min(a.len, b.len);

	return (len ? memcmp(a.data, b.data, len) : 0) ?: (a.len > b.len) - (a.len < b.len);
}

bool pbft_prefix_covers(struct pbft_prefix prefix, const void *key, u32 len)
{
	return !prefix.len || (len >= prefix.len && !memcmp(key, prefix.data, prefix.len));
}

const struct pbft_prefix *pbft_role_prefix(const struct pbft_role *role, enum pbft_access access,
					   const void *key, u32 len)
{
	const struct pbft_prefixes *set =
		access == PBFT_ACCESS_WRITE ? &role->writable : &role->readable;

	for (u32 i = 0; i < set->count; i++)
		if (pbft_prefix_covers(set->prefix[i], key, len))
			return &set->prefix[i];
	return NULL;
}

bool pbft_role_allows_key(const struct pbft_role *role, enum pbft_access access, const void *key,
			  u32 len)
{
	return !role || pbft_role_prefix(role, access, key, len);
}

/* Set @end to the first key after all that have the prefix @p. Return its length, or 0 if none. */
static u32 end_of(const struct pbft_prefix *p, u8 end[PBFT_ROLE_PREFIX_MAX])
{
	u32 len = p->len;

	while (len && p->data[len - 1] == 0xff)
		len--;
	if (len) {
		memcpy(end, p->data, len);
		end[len - 1]++;
	}
	return len;
}

bool pbft_role_allows_range(const struct pbft_role *role, enum pbft_access access, const void *low,
			    u32 llen, const void *high, u32 hlen)
{
	const struct pbft_prefix bound = { high, hlen }, *p;
	struct pbft_prefix from = { low, llen };
	u8 end[PBFT_ROLE_PREFIX_MAX];

	while (role && (p = pbft_role_prefix(role, access, from.data, from.len))) {
		from = (struct pbft_prefix){ end, end_of(p, end) };
		if (!from.len || (high && pbft_prefix_compare(bound, from) <= 0))
			return true;
	}
	return !role;
}

/* This does its own escaping, because the functions that format log messages may change. */
u32 pbft_role_refusal(char text[PBFT_ROLE_REFUSAL_MAX], const struct pbft_role *role,
		      enum pbft_access access, const char *what, const void *key, u32 len)
{
	u32 n = sprintf(text, PBFT_DENIED_TEXT "the role %.32s has no %s permission for %.60s",
			role->name, pbft_access_name(access), what);
	const u8 *at = key;

	if (!key)
		return n;
	n += sprintf(text + n, " \"");
	for (; len && n + sizeof("\\x00\"...") <= PBFT_ROLE_REFUSAL_MAX; len--, at++) {
		const bool plain = *at >= ' ' && *at <= '~' && *at != '"' && *at != '\\';

		n += sprintf(text + n, plain ? "%c" : "\\x%02x", *at);
	}
	return n + sprintf(text + n, len ? "\"..." : "\"");
}
