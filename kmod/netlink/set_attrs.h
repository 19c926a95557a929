/* SPDX-License-Identifier: GPL-2.0 */
/* The scalar part of a configuration: conversion between attributes and struct pbft_conf. */
#ifndef PBFT_NETLINK_SET_ATTRS_H
#define PBFT_NETLINK_SET_ATTRS_H

#include <net/genetlink.h>
#include "instance.h"

void pbft_conf_default(struct pbft_conf *conf);
/* Copy the attributes that @info has into @conf, without validating them. */
void pbft_conf_parse(struct pbft_conf *conf, struct genl_info *info);
/* Validate limits and consistency. Return 0, or -errno with the extack set. */
int pbft_conf_check(const struct pbft_conf *conf, struct genl_info *info);
/*
 * Return the name of the first setting that differs between @a and @b but must not change while the
 * instance is up. Return NULL if there is none.
 */
const char *pbft_conf_differs(const struct pbft_conf *a,
			      const struct pbft_conf *b);
/* Do both identities derive the same keys? */
bool pbft_identity_eq(const struct pbft_identity *a,
		      const struct pbft_identity *b);
int pbft_conf_put(struct sk_buff *skb, const struct pbft_conf *conf);

#endif /* PBFT_NETLINK_SET_ATTRS_H */
