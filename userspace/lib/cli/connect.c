// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "connect.h"

const char *parse_login_id(void *login, const char *text)
{
	struct login *l = login;
	u64 id;
	const char *expected = parse_value(&id, text, CLIENT_ID);

	l->id = expected ? 0 : id;
	l->name = expected && *text != '-' && text[strspn(text, "0123456789")] ? text : NULL;
	return l->name ? NULL : expected;
}

bool login_by_name(struct login *l, const struct pbft_cluster *cluster)
{
	const int rc = pbft_cluster_client_named(cluster, l->name, &l->id);

	if (rc == -ENOTUNIQ)
		snprintf(l->error, sizeof(l->error), "two clients both have the name %s: give the id", l->name);
	else if (rc)
		snprintf(l->error, sizeof(l->error), "%s is not an id, and no client in the cluster file has that name; \"pbftctl members\" shows the names, and updates the file",
			 l->name);
	return !rc;
}

bool login_cluster(struct login *l, struct pbft_cluster **cluster)
{
	const size_t size = sizeof(l->error);

	l->cluster_file = pbft_find_cluster(l->cluster_file, "-c FILE", l->error, size);
	if (!l->cluster_file)
		return false;
	if (l->saved_cluster ? pbft_cluster_open_copy(cluster, l->cluster_file, l->saved_cluster, l->error, size) :
			       pbft_cluster_open(cluster, l->cluster_file, l->error, size)) {
		pbft_advise_on_file(l->cluster_file, l->error, size);
		return false;
	}
	if (l->name && !login_by_name(l, *cluster))
		bad_usage("--id: %s", l->error);
	return true;
}

int load_key_once(typeof(pbft_key_load) *load, const char *path, u8 key[32], char *err,
		  size_t errlen)
{
	static struct { dev_t dev; ino_t ino; u8 key[32]; } piped[VALUES_MAX + 1];
	static u32 count;
	struct stat st;
	int rc;

	if (stat(path, &st) || S_ISREG(st.st_mode))
		return load(path, false, key, err, errlen);
	for (u32 i = 0; i < count; i++) {
		if (piped[i].dev == st.st_dev && piped[i].ino == st.st_ino) {
			memcpy(key, piped[i].key, sizeof(piped[i].key));
			return 0;
		}
	}
	rc = load(path, false, key, err, errlen);
	if (!rc && count < ARRAY_SIZE(piped)) {
		piped[count].dev = st.st_dev;
		piped[count].ino = st.st_ino;
		memcpy(piped[count++].key, key, sizeof(piped->key));
	}
	return rc;
}

bool login_key(struct login *l)
{
	l->key_file = pbft_find_client_key(l->key_file, l->cluster_file, "-k FILE", l->error,
					   sizeof(l->error));
	if (!l->key_file)
		return false;
	if (!load_key_once(pbft_key_load, l->key_file, l->key, l->error, sizeof(l->error)))
		return true;
	pbft_advise_on_file(l->key_file, l->error, sizeof(l->error));
	return false;
}

static bool check_key(struct login *l, const struct pbft_cluster *cluster, const char *name)
{
	u8 public_key[32];
	char why[256];
	int rc;

	if (pbft_cluster_hides(cluster, l->key, why, sizeof(why))) {
		snprintf(l->error, sizeof(l->error), "%s: %s", name, why);
		return false;
	}
	if (l->id)
		return true;
	rc = pbft_key_public(public_key, l->key);
	if (rc)
		snprintf(l->error, sizeof(l->error), "%s: cannot derive the public key from this private key: %s",
			 l->key_file, strerror(-rc));
	else if (pbft_cluster_client_id(cluster, public_key, &l->id))
		snprintf(l->error, sizeof(l->error), "%s: the key belongs to no client in %s; this needs a client.key of that cluster, not the key of an administrator or replica; for a new client, \"pbftctl members\" updates the file",
			 l->key_file, name);
	return l->id;
}

bool login_client(struct login *l, const struct pbft_cluster *cluster,
		  struct pbft_transport *transport, struct pbft_client **client)
{
	const char *name = l->cluster_file ?: "the cluster file";
	const bool good = check_key(l, cluster, name);
	int rc = 0;

	if (good && !client)
		return true;
	if (good)
		rc = transport ? pbft_client_open_on(client, transport, l->id, l->key) :
				 pbft_client_open(client, cluster, l->id, l->key);
	explicit_bzero(l->key, sizeof(l->key));
	if (rc)
		snprintf(l->error, sizeof(l->error), "cannot open client %u of %s: %s", l->id, name,
			 pbft_client_strerror(rc));
	return good && !rc;
}
