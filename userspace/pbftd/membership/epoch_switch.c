// SPDX-License-Identifier: GPL-2.0
/*
 * Switches from one epoch to the next, in this order: store the epoch certificate durably, bring
 * the replica down, reinitialize the journal, and replace the key, the cluster file and the
 * database's epoch. After a crash, each step can rely on the earlier ones being complete.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "lib/journal/epoch.h"
#include "lib/log/log.h"
#include "pbftd/config/node_config.h"

/* ---- preparing for the next epoch ------------------------------------------------------ */

static int have_journal(struct pbft_node_config *p, const struct pbft_config *cfg)
{
	const struct pbft_user_opts *u = &p->o->user;
	enum pbft_journal_prior was;
	struct stat sb;
	int fd;

	if (!u->journal) {
		snprintf(p->err, sizeof(p->err), "pbftd was started with --journal-mode none");
		return -EINVAL;
	}
	if (!stat(u->journal, &sb) && (sb.st_size || !S_ISREG(sb.st_mode)))
		return 0;
	fd = pbft_journal_file_open_for(u->journal, cfg, u->journal_size, &was, p->err, sizeof(p->err));
	return fd < 0 ? fd : close(fd);
}

static int may_write_key(struct pbft_node_config *p)
{
	const char *path = p->o->user.key_path;
	const int rc = pbft_node_has_key_file(p) && access(path, W_OK) ? -errno : 0;

	if (rc)
		snprintf(p->err, sizeof(p->err), "%s cannot be overwritten with the next key: %s", path,
			 strerror(-rc));
	return rc;
}

int pbft_node_check_listen(struct pbft_node_config *p, const struct pbft_cluster *c)
{
	const struct pbft_node *then = pbft_cluster_serial(c, p->self->serial);
	char where[PBFT_ENDPOINT_TEXT_LEN];
	struct sockaddr_storage at;
	int fd, rc = pbft_node_listen(p, c, then, &at);

	if (rc)
		return rc;
	/*
	 * Our own replica, or a standby's client, may be using the port. In that case bind to port
	 * 0, which tests only the address.
	 */
	if (p->listen.ss_family && !p->no_endpoint &&
	    (pbft_address_covers(&at, &p->listen) || pbft_address_covers(&p->listen, &at)))
		pbft_address_set_port(&at, 0);
	fd = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	rc = fd < 0 || bind(fd, (const void *)&at, then->endpoint_len) ? -errno : 0;
	if (fd >= 0)
		close(fd);
	pbft_address_set_port(&at, pbft_address_port(&at) ?: pbft_address_port(&p->listen));
	pbft_endpoint_to_text(where, &at);
	if (rc)
		snprintf(p->err, sizeof(p->err), "cannot listen on %s: %s", where, strerror(-rc));
	return rc;
}

int pbft_epoch_switch_prepare(struct pbft_node_config *p, const struct pbft_cluster *next)
{
	return may_write_key(p) ?: pbft_node_check_listen(p, next) ?:
	       have_journal(p, &next->cfg) ?:
	       pbft_journal_file_fits(p->o->user.journal, &next->cfg, p->err, sizeof(p->err)) ?:
	       pbft_node_make_key(p);
}

/* ---- entering the next epoch ----------------------------------------------------------- */

static int begin_journal(struct pbft_node_config *p, struct pbft_store *st, const struct pbft_cert *s,
			 const struct pbft_cluster *next, u32 self)
{
	struct pbft_log_head head = { .seq = le64_to_cpu(s->seq), .time = le64_to_cpu(s->time) };
	struct pbft_config cfg = next->cfg;
	struct pbft_digest state;

	cfg.self = self;
	memcpy(head.chain.b, s->chain, sizeof(head.chain));
	memcpy(state.b, s->digest, sizeof(state));
	return have_journal(p, &cfg) ?:
				 pbft_journal_file_begin(p->o->user.journal, &cfg, &head, &state,
							 pbft_store_snapshot(st, head.seq, &state), p->err,
							 sizeof(p->err));
}

/*
 * Enter the epoch of @next. A fresh journal lets us vote at once, so create one only if we cannot
 * have voted in that epoch yet. That is certain in two cases: we have a new, still unused key for
 * that epoch, or our journal still belongs to the current epoch and records all our votes.
 */
static int enter_next_epoch(struct pbft_node_config *p, struct pbft_store *st,
			    const struct pbft_cert *s, const struct pbft_cluster *next)
{
	const struct pbft_node *then = p->self && p->has_next ?
				       pbft_cluster_member(next, p->next_sign_key) : NULL;
	const struct pbft_node *self = then ?: pbft_cluster_member(next, p->sign_key);
	const char *journal = p->o->user.journal;
	int rc = pbft_instance_down(p, false);

	if (!rc && self && self->id < next->n_replicas &&
	    (then || (journal && pbft_journal_file_has_votes(journal, p->cluster->cfg.epoch))))
		rc = begin_journal(p, st, s, next, self->id);
	/* next.key goes last, so that a switch can be repeated with a key file that was put back. */
	rc = rc ?: then ? pbft_node_rotate_key(p) : 0;
	rc = rc ?: pbft_node_adopt(p, next) ?: pbft_node_drop_key(p);
	if (!rc)
		pbft_log(LOG_NOTICE, "epoch %u begins after batch %llu: %u replicas, %s%s",
			 next->cfg.epoch, (unsigned long long)le64_to_cpu(s->seq), next->cfg.n,
			 SURVIVED(&next->cfg), then ? "; this replica has a new key" : "; this replica keeps its key");
	return rc;
}

/* Return 1 after advancing one epoch, 0 if there is no valid epoch certificate, or -errno. */
static int advance_epoch(struct pbft_node_config *p, struct pbft_store *st)
{
	struct pbft_cluster *next = NULL;
	struct pbft_cert *s;
	int rc = pbft_node_load_cert(p, pbft_cert_id(p->cluster, PBFT_CERT_EPOCH), &s);

	if (!s)
		return rc;
	rc = !memcmp(&s->cert_id, &p->held, sizeof(p->held)) ? 1 : pbft_cert_verify(s, p->cluster);
	if (rc < 0)
		snprintf(p->err, sizeof(p->err), "cannot verify the epoch certificate: %s",
			 strerror(-rc));
	if (rc > 0)
		rc = pbft_cluster_open_text(&next, "the file of the next epoch", s->text, p->err, sizeof(p->err)) ?:
		     enter_next_epoch(p, st, s, next) ?: 1;
	pbft_cluster_close(next);
	free(s);
	return rc;
}

/*
 * If the journal belongs to an earlier epoch than our cluster file, reset it and mark our votes as
 * lost. An interrupted epoch switch cannot explain the mismatch, because a switch replaces the
 * journal first and the cluster file second. So we may have voted in the current epoch with another
 * journal.
 */
static int reset_stale_journal(struct pbft_node_config *p)
{
	struct pbft_config cfg = p->cluster->cfg;
	const char *path = p->o->user.journal;
	u32 epoch;

	if (!path || pbft_journal_file_epoch(path, &epoch, p->err, sizeof(p->err)) ||
	    epoch >= cfg.epoch)
		return 0;
	cfg.self = p->self->id;
	pbft_log(LOG_WARNING, "this replica has no record of its votes in epoch %u, because its journal belongs to an earlier epoch; not voting until it has recovered",
		 cfg.epoch);
	return pbft_instance_down(p, false) ?:
	       pbft_journal_file_begin(path, &cfg, NULL, NULL, false, p->err, sizeof(p->err));
}

int pbft_epoch_switch(struct pbft_node_config *p, struct pbft_store *st)
{
	int rc;

	while ((rc = advance_epoch(p, st)) > 0)
		;
	if (rc || !pbft_is_voter(p))
		return rc ?: pbft_instance_down(p, true);
	rc = pbft_store_set_epoch(st, p->cluster->cfg.epoch, p->self->id);
	if (rc)
		snprintf(p->err, sizeof(p->err), "%s", st->err);
	return rc ?: reset_stale_journal(p);
}
