// SPDX-License-Identifier: GPL-2.0
/*
 * A forger can invent a whole cluster that signs a snapshot. So only the user's own cluster files
 * say whose signatures count, and they also show who has been revoked since the snapshot was saved.
 */
#include <unistd.h>

#include "saved.h"

#define OLD_FILE	DEFAULT_DIRECTORY ".old/cluster.conf"
#define FILES		3

static int confirm(const struct saved *s, const struct pbft_cluster *c, char *err)
{
	const struct pbft_trust trust = pbft_snap_trust(c, &s->info);
	struct pbft_signers signers;

	return pbft_snap_confirm(&s->info, &trust, &signers, err);
}

static bool is_later(const struct saved *s, const struct pbft_cluster *c)
{
	const struct pbft_cluster *known = saved_cluster(s);

	if (!known || !c->n_admins)
		return false;
	return pbft_cluster_precedes(known, c) ||
	       (pbft_descends_from(c, &s->info) && !pbft_descends_from(known, &s->info));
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

/* Without any cluster file, only the user can recognize the signers, so the record says "unconfirmed". */
static int accept_self_signed(const struct command *cmd, const struct saved *s)
{
	const struct pbft_trust own = { .fingerprint = pbft_snap_fingerprint(&s->info) };
	struct pbft_signers signers;
	char err[PBFT_ERR_MAX] = "the snapshot has no fingerprint";

	if (!pbft_digest_is_set(&own.fingerprint) || pbft_snap_confirm(&s->info, &own, &signers, err))
		return failed(cmd, "%s: %s; " PBFT_UNCONFIRMED_ADVICE, s->path, err);
	report_error("warning: there is no cluster file here, so the new cluster records the snapshot as unconfirmed. It is signed by the cluster with the fingerprint %s, and is forged if yours had another. To have that checked, begin again with -c and any file of the saved cluster",
		     pbft_digest_text(&own.fingerprint).s);
	return 0;
}

int saved_read(const struct command *cmd, struct saved *s)
{
	char err[PBFT_ERR_MAX];
	const int rc = verify_snapshot(cmd, s->path, &s->accepted, &s->info) ?:
		       consult_files(cmd, s, err);

	if (rc || s->confirmed || s->unconfirmed)
		return rc;
	if (s->info.etcd.revision)
		return !*err ? 0 : failed(cmd, "%s is a database of etcd, and no backup of the cluster whose file is here; to import it, give --unconfirmed",
					  s->path);
	if (!s->info.proof.len)
		return failed(cmd, "%s has no signatures, so one replica could have forged it; " PBFT_UNCONFIRMED_ADVICE,
			      s->path);
	if (!*err)
		return accept_self_signed(cmd, s);
	return failed(cmd, "%s: %s; name the saved cluster's file by -c, or if you trust the snapshot all the same, give --unconfirmed",
		      s->path, err);
}

void saved_free(struct saved *s)
{
	pbft_snap_info_free(&s->info);
	pbft_cluster_close(s->later);
}
