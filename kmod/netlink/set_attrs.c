// SPDX-License-Identifier: GPL-2.0
/*
 * The configuration except for the nodes. One table maps attributes to fields, and drives parsing,
 * reporting and comparison.
 */
#include <linux/string.h>
#include "set_attrs.h"
#include "family.h"

struct field {
	u16 attr;
	u8 size;		/* a field of more than 8 bytes is a string */
	u16 offset;
	const char *name;
};

#define FIELD(_attr, _member, _name) { \
	.attr = _attr, \
	.size = sizeof_field(struct pbft_conf, _member), \
	.offset = offsetof(struct pbft_conf, _member), \
	.name = _name, \
}

#define HOST(key, kind, member, flags, json, description, attr, report) \
	FIELD(attr, member, description),
#define CORE(key, kind, member, ...) HOST(key, kind, core.member, __VA_ARGS__)
#define DAEMON(...)

static const struct field fields[] = {
#include "core/base/settings.h"
	FIELD(PBFT_A_SELF, core.self, "our own replica id"),
	FIELD(PBFT_A_SERVICE, service, "the service"),
	FIELD(PBFT_A_NULL_REPLY, null_reply, "the null service's reply"),
};

static const void *conf_field(const struct pbft_conf *conf, const struct field *f)
{
	return (const char *)conf + f->offset;
}

static int conf_field_put(struct sk_buff *skb, const struct pbft_conf *conf, const struct field *f)
{
	const void *p = conf_field(conf, f);

	if (f->size > sizeof(u64))
		return nla_put_string(skb, f->attr, p);
	if (f->size == sizeof(u64))
		return nla_put_u64_64bit(skb, f->attr, *(const u64 *)p, PBFT_A_PAD);
	return nla_put_u32(skb, f->attr, *(const u32 *)p);
}

static void conf_field_set(struct pbft_conf *conf, const struct field *f,
		      const struct nlattr *attr)
{
	void *p = (char *)conf + f->offset;

	if (f->size > sizeof(u64))
		nla_strscpy(p, attr, f->size);	/* pads with zeros */
	else if (f->size == sizeof(u64))
		*(u64 *)p = nla_get_u64(attr);
	else
		*(u32 *)p = nla_get_u32(attr);
}

void pbft_conf_default(struct pbft_conf *conf)
{
	memset(conf, 0, sizeof(*conf));
	pbft_config_default(&conf->core);
	conf->core.epoch = 1;
	conf->mtu = PBFT_MTU_DEFAULT;
	conf->service = PBFT_SERVICE_DAEMON;
	strscpy_pad(conf->mac, PBFT_MAC_DEFAULT, sizeof(conf->mac));
}

static void identity_update(struct pbft_conf *conf)
{
	struct pbft_identity *id = &conf->self;

	id->cluster = conf->core.cluster;
	id->epoch = conf->core.epoch;
	id->self = conf->core.self;
	id->encrypt = conf->encrypt;
	memcpy(id->mac, conf->mac, sizeof(id->mac));
}

void pbft_conf_parse(struct pbft_conf *conf, struct genl_info *info)
{
	struct nlattr *attr;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(fields); i++) {
		attr = info->attrs[fields[i].attr];
		if (attr)
			conf_field_set(conf, &fields[i], attr);
	}
	attr = info->attrs[PBFT_A_WEIGHTS];
	if (attr)
		nla_memcpy(conf->core.weight, attr, sizeof(conf->core.weight));
	attr = info->attrs[PBFT_A_KEY_ID];
	if (attr)
		conf->key_id = nla_get_u8(attr);
	attr = info->attrs[PBFT_A_PRIVATE_KEY];
	if (attr) {
		nla_memcpy(conf->self.private_key, attr, PBFT_KEY_LEN);
		conf->self.has_key = true;
	}
	identity_update(conf);
}

int pbft_conf_check(const struct pbft_conf *conf, struct genl_info *info)
{
	const char *why = pbft_config_check(&conf->core);

	if (why)
		return pbft_refuse_text(info->extack, NULL, -EINVAL, why);
	if (conf->mtu < PBFT_MTU_MIN || conf->mtu > PBFT_MTU_MAX)
		return pbft_refuse(info->extack, info->attrs[PBFT_A_MTU], -EINVAL,
				   "the MTU must be from %u to %u bytes",
				   PBFT_MTU_MIN, PBFT_MTU_MAX);
	if (conf->self.encrypt > 1)
		return pbft_refuse(info->extack, info->attrs[PBFT_A_ENCRYPT], -EINVAL,
				   "encryption must be on (1) or off (0)");
	if (conf->service > PBFT_SERVICE_NULL)
		return pbft_refuse(info->extack, info->attrs[PBFT_A_SERVICE],
				   -EINVAL, "%u is not a known service", conf->service);
	if (conf->null_reply > PBFT_OP_MAX)
		return pbft_refuse(info->extack, info->attrs[PBFT_A_NULL_REPLY],
				   -EINVAL,
				   "the null service's reply must be at most %u bytes",
				   PBFT_OP_MAX);
	if (conf->recovery && (conf->recovery < PBFT_RECOVERY_MIN ||
			       conf->recovery > PBFT_RECOVERY_MAX))
		return pbft_refuse(info->extack,
				   info->attrs[PBFT_A_RECOVERY_INTERVAL], -EINVAL,
				   "the recovery interval must be 0 or from 1 s to 366 days");
	return 0;
}

const char *pbft_conf_differs(const struct pbft_conf *a,
			      const struct pbft_conf *b)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(fields); i++) {
		if (memcmp(conf_field(a, &fields[i]), conf_field(b, &fields[i]), fields[i].size))
			return fields[i].name;
	}
	if (memcmp(a->core.weight, b->core.weight, sizeof(a->core.weight)))
		return "the weights";
	if (a->core.n != b->core.n)
		return "the number of replicas";
	if (a->key_id != b->key_id)
		return "the key generation";
	if (a->self.has_key != b->self.has_key ||
	    memcmp(a->self.private_key, b->self.private_key, PBFT_KEY_LEN))
		return "the private key";
	if (!pbft_addr_eq(&a->listen, &b->listen))
		return "our own endpoint";
	return NULL;
}

bool pbft_identity_eq(const struct pbft_identity *a,
		      const struct pbft_identity *b)
{
	return a->cluster == b->cluster && a->epoch == b->epoch &&
	       a->self == b->self && a->has_key == b->has_key && a->encrypt == b->encrypt &&
	       !memcmp(a->private_key, b->private_key, PBFT_KEY_LEN) &&
	       !strcmp(a->mac, b->mac);
}

int pbft_conf_put(struct sk_buff *skb, const struct pbft_conf *conf)
{
	const struct field *f;

	/* pbft_state_put() adds PBFT_A_SELF. */
	for (f = fields; f < fields + ARRAY_SIZE(fields); f++)
		if (f->attr != PBFT_A_SELF && conf_field_put(skb, conf, f))
			return -EMSGSIZE;
	if (nla_put(skb, PBFT_A_WEIGHTS, sizeof(conf->core.weight), conf->core.weight) ||
	    (conf->self.has_key &&
	     nla_put(skb, PBFT_A_PUBLIC_KEY, PBFT_KEY_LEN,
		     conf->self.public_key)))
		return -EMSGSIZE;
	return 0;
}
