/* SPDX-License-Identifier: GPL-2.0 */
/* The keys of [Cluster] (core/base/settings.h), as fields of struct pbft_cluster. */
#ifndef PBFT_LIB_CONFIG_SETTING_H
#define PBFT_LIB_CONFIG_SETTING_H

#include "cluster.h"
#include "core/base/report.h"
#include "core/base/setting_kinds.h"

#define PBFT_VALUE_TEXT_LEN	PBFT_TIME_TEXT_LEN

struct pbft_setting_info {
	const char *name, *json, *description;
	enum pbft_value_kind kind;
	u32 flags;		/* PBFT_SF_* */
	u16 attr;		/* the netlink attribute, or 0 */
	enum pbft_setting report;
	size_t offset, size;
};

/* The last entry has no name. */
extern const struct pbft_setting_info pbft_settings[];

#define for_each_setting(k) \
	for (const struct pbft_setting_info *k = pbft_settings; k->name; k++)

/* Return the key with this name, or with this index in the REPORT. Return NULL if there is none. */
const struct pbft_setting_info *pbft_setting_by_name(const char *name);
const struct pbft_setting_info *pbft_setting_by_index(enum pbft_setting which);

/* Return the value of @k in @c. It must not be of the kind PBFT_VALUE_MAC. */
u64 pbft_setting_value(const struct pbft_setting_info *k, const struct pbft_cluster *c);
/* Parse a value of Retain. With @plain, accept only what cluster version 6 does in a step. */
bool pbft_retention_from_text(u64 *ns, const char *text, bool plain);
/*
 * Format @value, or the value of @k in @c, as the cluster file has it. Use the returned string:
 * @text is only a buffer, and is not written for every kind.
 */
const char *pbft_value_text(char text[PBFT_VALUE_TEXT_LEN], enum pbft_value_kind kind, u64 value);
const char *pbft_setting_text(char text[PBFT_VALUE_TEXT_LEN], const struct pbft_setting_info *k,
			      const struct pbft_cluster *c);
/* Would a replica that runs with @old get another value of @k from @new? */
bool pbft_setting_changes(const struct pbft_setting_info *k, const struct pbft_cluster *old,
			  const struct pbft_cluster *new);

/*
 * Complete @c, which has passed through netlink. Infer OpenClients, and take the other settings
 * that netlink does not carry from @from.
 */
void pbft_cluster_inherit(struct pbft_cluster *c, const struct pbft_cluster *from);

#endif /* PBFT_LIB_CONFIG_SETTING_H */
