// SPDX-License-Identifier: GPL-2.0
/* The cluster file from where it is stored, and finding a node in what it says. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libpbft/cluster.h"
#include "base/text.h"

#define FILE_MAX	(1024 * 1024)

static char *read_all(const char *path, char *err, size_t errlen, int *rc)
{
	const char *wrong;
	u8 *text = NULL;
	size_t len;
	FILE *f;

	f = fopen(path, "re");
	if (!f) {
		*rc = -errno;
		snprintf(err, errlen, "%s: %s", path, strerror(errno));
		return NULL;
	}
	text = malloc(FILE_MAX + 1);
	len = text ? fread(text, 1, FILE_MAX + 1, f) : 0;
	if (!text || ferror(f)) {
		*rc = text ? -errno : -ENOMEM;
		snprintf(err, errlen, "%s: %s", path, strerror(-*rc));
	} else if (len > FILE_MAX) {
		*rc = -EFBIG;
		snprintf(err, errlen, "%s: larger than %u bytes", path, FILE_MAX);
	} else {
		wrong = pbft_text_utf8(&text, &len);
		if (!wrong && memchr(text, 0, len))
			wrong = "contains a zero byte";
		if (wrong)
			snprintf(err, errlen, "%s: %s", path, wrong);
		*rc = wrong ? -EINVAL : 0;
		text[len] = 0;
	}
	fclose(f);
	if (*rc) {
		free(text);
		return NULL;
	}
	return (char *)text;
}

int pbft_cluster_load(struct pbft_cluster *c, const char *path, char *err,
		      size_t errlen)
{
	char *text;
	int rc;

	memset(c, 0, sizeof(*c));
	text = read_all(path, err, errlen, &rc);
	if (!text)
		return rc;
	rc = pbft_cluster_parse(c, path, text, err, errlen);
	free(text);
	return rc;
}

void pbft_cluster_free(struct pbft_cluster *c)
{
	free(c->clients);
	c->clients = NULL;
	c->n_clients = 0;
}

const struct pbft_node *pbft_cluster_client(const struct pbft_cluster *c, u32 id)
{
	u32 lo = 0, hi = c->n_clients;

	while (lo < hi) {
		u32 mid = lo + (hi - lo) / 2;

		if (c->clients[mid].id == id)
			return &c->clients[mid];
		if (c->clients[mid].id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

int pbft_cluster_hides(const struct pbft_cluster *c, const u8 private_key[32], char *err,
		       size_t errlen)
{
	const struct pbft_node *node;

	if (!c || !private_key)
		return -EINVAL;
	node = pbft_cluster_by_key(c, private_key);
	if (!node)
		return 0;
	snprintf(err, err ? errlen : 0,
		 "the PublicKey of %s %u is the same as this private key: if it is the private one, everybody with the file has it, so make a new pair",
		 node->id < PBFT_CLIENT_ID_MIN ? "replica" : "client", node->id);
	return -EKEYREJECTED;
}

const struct pbft_node *pbft_cluster_by_key(const struct pbft_cluster *c,
					    const u8 public_key[32])
{
	for (u32 i = 0; i < c->n_replicas; i++)
		if (!memcmp(c->replicas[i].public_key, public_key, 32))
			return &c->replicas[i];
	for (u32 i = 0; i < c->n_clients; i++)
		if (!memcmp(c->clients[i].public_key, public_key, 32))
			return &c->clients[i];
	return NULL;
}
