// SPDX-License-Identifier: GPL-2.0
/*
 * A forger can invent a whole cluster that signs a snapshot. So only the user's own cluster files
 * say whose signatures count, and they also show who has been revoked since the snapshot was saved.
 */
#include <unistd.h>

#include "saved.h"

#define OLD_FILE	DEFAULT_DIRECTORY ".old/cluster.conf"
#define FILES		3

/* Does @c belong to a cluster that was itself restored from the saved one? */
static bool descends(const struct pbft_cluster *c, const struct pbft_snap_info *info)
{
	const struct pbft_digest fingerprint = pbft_snap_fingerprint(info);

	return pbft_digest_is_set(&fingerprint) && pbft_digest_eq(&c->restored.from, &fingerprint);
}

static int confirm(const struct saved *s, const struct pbft_cluster *c, char *err)
{
	struct pbft_trust trust = { .file = c };
	struct pbft_signers signers;

	if (descends(c, &s->info) && c->restored.confirmed)
		trust = (struct pbft_trust){ .fingerprint = c->restored.from };
	return pbft_snap_confirm(&s->info, &trust, &signers, err);
}

static bool is_later(const struct saved *s, const struct pbft_cluster *c)
{
	const struct pbft_cluster *known = saved_cluster(s);

	if (!known || !c->n_admins)
		return false;
	return pbft_cluster_precedes(known, c) ||
	       (descends(c, &s->info) && !descends(known, &s->info));
}

/* Look at the file of -c, which alone is trusted if it is given, and at those in the usual places. */
static int consult_files(const struct command *cmd, struct saved *s, char *err)
{
	const char *const paths[FILES] = {
		s->cluster_file, access(OLD_FILE, F_OK) ? NULL : OLD_FILE,
		pbft_find_cluster(NULL, "", err, PBFT_ERR_MAX),
	};
	char why[PBFT_ERR_MAX];

	*err = 0;
	for (u32 i = 0; i < FILES; i++) {
		struct pbft_cluster *c;

		if (!paths[i])
			continue;
		if (pbft_cluster_open(&c, paths[i], why, sizeof(why)))
			return failed(cmd, "%s", why);
		if (!s->confirmed && (!i || !s->cluster_file)) {
			s->confirmed = !confirm(s, c, why);
			if (!*err)
				snprintf(err, PBFT_ERR_MAX, "by %.100s, %.380s", paths[i], why);
		}
		if (is_later(s, c))
			swap(s->later, c);
		pbft_cluster_close(c);
	}
	return 0;
}

int saved_read(const struct command *cmd, struct saved *s)
{
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = open_snapshot(cmd, s->path, &f);

	if (rc)
		return rc;
	demand_decisions(&f, &s->accepted);
	progress_begin("verifying");
	rc = pbft_snap_verify(&f, &s->info, err) ? failed(cmd, "%s", err) : 0;
	progress_end();
	close(f.fd);
	rc = rc ?: consult_files(cmd, s, err);
	if (rc || s->confirmed || s->unconfirmed)
		return rc;
	if (f.import)
		return !*err ? 0 : failed(cmd, "%s is a database of etcd, and no backup of the cluster whose file is here; to import it, give --unconfirmed",
					  s->path);
	if (!s->info.proof.len)
		return failed(cmd, "%s has no signatures, so one replica could have forged it; " PBFT_UNCONFIRMED_ADVICE,
			      s->path);
	if (!*err)
		return failed(cmd, "no cluster file says whose signatures count: name that of the saved cluster by -c, or give --unconfirmed");
	return failed(cmd, "%s: %s; name the saved cluster's file by -c, or if you trust the snapshot all the same, give --unconfirmed",
		      s->path, err);
}

void saved_free(struct saved *s)
{
	pbft_snap_info_free(&s->info);
	pbft_cluster_close(s->later);
}
