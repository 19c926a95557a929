// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>
#include <linux/pbft.h>

#include "faults_text.h"
#include "setting.h"

#define HOUR	(3600 * 1000000000ull)

#define HOST(name, kind, field, flags, json, description, attr, report) \
	{ name, json, description, PBFT_VALUE_##kind, flags, attr, report, \
	  offsetof(struct pbft_cluster, field), sizeof(((struct pbft_cluster *)0)->field) },
#define CORE(name, kind, field, ...)	HOST(name, kind, cfg.field, __VA_ARGS__)
#define DAEMON(...)			HOST(__VA_ARGS__, 0, PBFT_SET_NONE)

const struct pbft_setting_info pbft_settings[] = {
#include "core/base/settings.h"
	{ 0 }
};

_Static_assert(ARRAY_SIZE(pbft_settings) <= 64, "the parser has one bit for each key");

const struct pbft_setting_info *pbft_setting_by_name(const char *name)
{
	for_each_setting(k)
		if (!strcmp(k->name, name))
			return k;
	return NULL;
}

const struct pbft_setting_info *pbft_setting_by_index(enum pbft_setting which)
{
	for_each_setting(k)
		if (k->report == which)
			return k;
	return NULL;
}

static const void *field_of(const struct pbft_setting_info *k, const struct pbft_cluster *c)
{
	return (const char *)c + k->offset;
}

u64 pbft_setting_value(const struct pbft_setting_info *k, const struct pbft_cluster *c)
{
	return k->size == sizeof(u64) ? *(const u64 *)field_of(k, c) : *(const u32 *)field_of(k, c);
}

/* At version 6, whole days, hours and minutes may precede a plain time, as in 1h30m0s. */
static bool plain_retention(u64 *ns, const char *text)
{
	static const struct { char letter; u64 ns; } units[] = {
		{ 'd', 24 * HOUR }, { 'h', HOUR }, { 'm', HOUR / 60 },
	};
	u64 rest = 0;

	if (!*text)
		return false;
	for (u32 i = 0; i < ARRAY_SIZE(units); i++) {
		const size_t n = strspn(text, "0123456789");

		if (!n || n > 5 || text[n] != units[i].letter || text[n + 1] == 'i' || text[n + 1] == 's')
			continue;
		*ns += strtoull(text, NULL, 10) * units[i].ns;
		text += n + 1;
	}
	if (*text && (*ns || strcmp(text, "forever")) && !pbft_plain_time_from_text(&rest, text))
		return false;
	return !__builtin_add_overflow(*ns, rest, ns);
}

bool pbft_retention_from_text(u64 *ns, const char *text, bool plain)
{
	*ns = 0;
	if (!strcmp(text, "unset"))
		return true;
	if (strcmp(text, "forever") && !(plain ? plain_retention : pbft_time_from_text)(ns, text))
		return false;
	/* As in etcd, 0 keeps everything. */
	*ns = *ns ?: PBFT_RETAIN_FOREVER;
	return *ns >= HOUR / 3600;
}

const char *pbft_value_text(char text[PBFT_VALUE_TEXT_LEN], enum pbft_value_kind kind, u64 value)
{
	if (kind == PBFT_VALUE_SWITCH)
		return value ? "yes" : "no";
	if (kind == PBFT_VALUE_MODEL)
		return pbft_fault_models[!!value];
	if (kind == PBFT_VALUE_RETENTION && (!value || value == PBFT_RETAIN_FOREVER))
		return value ? "forever" : "unset";
	if (kind == PBFT_VALUE_RETENTION && !(value % HOUR) && value < 100000 * HOUR)
		sprintf(text, "%" PRIu64 "h", (u64)(value / HOUR));
	else if (kind == PBFT_VALUE_TIME || kind == PBFT_VALUE_RETENTION)
		pbft_time_to_text(text, value);
	else
		sprintf(text, kind == PBFT_VALUE_ID ? "0x%016" PRIx64 : "%" PRIu64, value);
	return text;
}

const char *pbft_setting_text(char text[PBFT_VALUE_TEXT_LEN], const struct pbft_setting_info *k,
			      const struct pbft_cluster *c)
{
	if (k->kind == PBFT_VALUE_MAC)
		return field_of(k, c);
	return pbft_value_text(text, k->kind, pbft_setting_value(k, c));
}

bool pbft_setting_changes(const struct pbft_setting_info *k, const struct pbft_cluster *old,
			  const struct pbft_cluster *new)
{
	if (k->kind == PBFT_VALUE_MAC)
		return strcmp(field_of(k, old), field_of(k, new));
	/* StateFormat has no effect. */
	return k->kind != PBFT_VALUE_FORMAT &&
	       pbft_setting_value(k, old) != pbft_setting_value(k, new);
}

void pbft_cluster_inherit(struct pbft_cluster *c, const struct pbft_cluster *from)
{
	for_each_setting(k)
		if (!k->attr && !(k->flags & PBFT_SF_ADMIN))
			memcpy((char *)c + k->offset, field_of(k, from), k->size);
	c->open_clients = 0;
	pbft_cluster_find_relays(c);
}
