// SPDX-License-Identifier: GPL-2.0
/* The voters' signatures of a snapshot file, and which files a restore believes. */
#include "format.h"
#include "lib/ledger/statement.h"

struct pbft_digest pbft_snap_fingerprint(const struct pbft_snap_info *info)
{
	return info->members.now ? info->members.now->fingerprint : (struct pbft_digest){};
}

bool pbft_descends_from(const struct pbft_cluster *c, const struct pbft_snap_info *info)
{
	const struct pbft_digest fingerprint = pbft_snap_fingerprint(info);

	return pbft_digest_eq(&c->restored.snapshot, &info->id) ||
	       (pbft_digest_is_set(&fingerprint) && pbft_digest_eq(&c->restored.from, &fingerprint));
}

struct pbft_trust pbft_snap_trust(const struct pbft_cluster *c, const struct pbft_snap_info *info)
{
	if (pbft_descends_from(c, info) && c->restored.confirmed)
		return (struct pbft_trust){ .fingerprint = c->restored.from };
	return (struct pbft_trust){ .file = c };
}

int pbft_snap_confirm(const struct pbft_snap_info *info, const struct pbft_trust *trust,
		      struct pbft_signers *signers, char *err)
{
	const struct pbft_statement s = { PBFT_STATES_SNAPSHOT, info->head.seq, info->id };
	char why[PBFT_PROOF_WHY_MAX] = "out of memory";
	struct span rest = span_of(&info->proof);
	struct pbft_chain chain = {};
	struct pbft_note note;
	int rc;

	if (!rest.len)
		rc = pbft_invalid(why, "it has no signatures");
	else if (!pbft_note_parse(&note, &rest))
		rc = pbft_invalid(why, "its signatures are damaged");
	else
		rc = pbft_chain_read(&chain, rest, trust, why) ?:
		     pbft_statement_verify(&s, &note, &chain, signers, why);
	if (!rc && signers->roster.cluster != info->cluster)
		rc = pbft_invalid(why, "it is the state of another cluster than that of its signers");
	pbft_chain_free(&chain);
	return rc ? pbft_snap_fail(err, rc, "the snapshot is not confirmed: %s", why) : 0;
}

bool pbft_founds_with(const struct pbft_cluster *c, const struct pbft_snap_info *info)
{
	return pbft_cluster_is_founding(c) && pbft_digest_is_set(&c->fingerprint) &&
	       pbft_digest_eq(&c->restored.snapshot, &info->id) &&
	       !pbft_cluster_fingerprint(c, &(struct pbft_digest){});
}

/*
 * A founding file records the decision of pbftctl init, and its claim is checked again. Any other
 * cluster file is the old one with another Id or Epoch, so only its fingerprint is of use.
 */
int pbft_restore_confirm(struct pbft_restored *restored, const struct pbft_snap_info *info,
			 const struct pbft_restore_opts *o, char *err)
{
	const struct pbft_cluster *c = o->cluster;
	struct pbft_trust trust = { .fingerprint = c->fingerprint };
	struct pbft_signers signers;
	int rc;

	if (pbft_founds_with(c, info)) {
		*restored = c->restored;
		trust.fingerprint = restored->from;
		if (restored->confirmed && !pbft_digest_is_set(&restored->from))
			return pbft_snap_fail(err, -EBADMSG, "the founding file calls the snapshot confirmed, but names no cluster that has signed it");
		return restored->confirmed ? pbft_snap_confirm(info, &trust, &signers, err) : 0;
	}
	if (pbft_digest_is_set(&trust.fingerprint))
		rc = pbft_snap_confirm(info, &trust, &signers, err);
	else
		rc = pbft_snap_fail(err, -EBADMSG, "the snapshot is not confirmed, because the cluster file has no fingerprint");
	*restored = (struct pbft_restored){
		.snapshot = info->id, .from = pbft_snap_fingerprint(info), .confirmed = !rc,
		.time = o->time, .revision = o->revision,
		.last_client = info->members.now ? pbft_last_client_id(info->members.now) : 0,
	};
	if (rc != -EBADMSG || o->unconfirmed || info->etcd.revision)
		return rc == -EBADMSG ? 0 : rc;
	snprintf(strchr(err, 0), PBFT_ERR_MAX - strlen(err), "; " PBFT_UNCONFIRMED_ADVICE);
	return rc;
}
