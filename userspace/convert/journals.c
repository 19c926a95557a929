// SPDX-License-Identifier: GPL-2.0
/*
 * Reads each journal into a core, as a restart does. That validates the records, and gives the
 * replica's VIEW-CHANGE. The batches that were prepared on the way are collected by their numbers,
 * also those that a later checkpoint has made the core forget.
 */
#include <fcntl.h>
#include <search.h>
#include <sys/file.h>
#include <unistd.h>

#include "convert.h"
#include "core/base/newview_decide.h"
#include "core/internal.h"
#include "lib/journal/file.h"

struct reading {
	struct pbft_replay *r;
	struct pbft_stopped *s;
	struct pbft_core *core;
	u64 from;		/* no database needs a batch up to this one */
};

/* ---- the batches by their numbers ------------------------------------------------------ */

static int by_seq(const void *a, const void *b)
{
	const struct pbft_number *x = a, *y = b;

	return (x->seq > y->seq) - (x->seq < y->seq);
}

struct pbft_number *pbft_number_of(const struct pbft_replay *r, u64 seq)
{
	struct pbft_number **found = tfind(&(struct pbft_number){ .seq = seq }, &r->numbers, by_seq);

	return found ? *found : NULL;
}

static struct pbft_number *add_number(struct pbft_replay *r, u64 seq)
{
	struct pbft_number *n = pbft_number_of(r, seq);

	if (n)
		return n;
	n = calloc(1, sizeof(*n));
	if (!n)
		return NULL;
	n->seq = seq;
	if (tsearch(n, &r->numbers, by_seq))
		return n;
	free(n);
	return NULL;
}

static void free_number(void *number)
{
	struct pbft_number *n = number;

	for (struct pbft_claim *c = n->claims, *next; c; c = next) {
		next = c->next;
		pbft_batch_put(c->batch);
		free(c);
	}
	free(n->checkpoints);
	free(n);
}

static int add_prepared(struct reading *rd, u64 seq)
{
	struct pbft_slot *slot = seq > max(rd->from, rd->core->h) ? pbft_slot(rd->core, seq) : NULL;
	const struct pbft_qent *q = slot && slot->p_set ? pbft_q_find(slot, &slot->p_d) : NULL;
	struct pbft_number *n = q ? add_number(rd->r, seq) : NULL;
	struct pbft_claim **c;

	if (!n)
		return q ? -ENOMEM : 0;
	for (c = &n->claims; *c && !pbft_digest_eq(&(*c)->digest, &q->d);)
		c = &(*c)->next;
	if (!*c) {
		*c = calloc(1, sizeof(**c));
		if (!*c)
			return -ENOMEM;
		(*c)->digest = q->d;
		(*c)->batch = q->batch ? pbft_batch_get(q->batch) : NULL;
	}
	(*c)->view = max((*c)->view, slot->p_view);
	(*c)->journals |= BIT_ULL(rd->s->id);
	if (q->batch)
		rd->r->last_prepared = max(rd->r->last_prepared, seq);
	return 0;
}

static int add_checkpoint(struct reading *rd, const struct pbft_record *rec)
{
	struct pbft_number *n = add_number(rd->r, rec->head.seq);

	if (n && !n->checkpoints)
		n->checkpoints = calloc(rd->r->voters.n, sizeof(*n->checkpoints));
	if (!n || !n->checkpoints)
		return -ENOMEM;
	n->checkpoints[rd->s->id] = (struct pbft_replayed){ rec->head, rec->digest };
	return 0;
}

static int restore(void *reading, const struct pbft_record *rec)
{
	struct reading *rd = reading;
	const int rc = pbft_restore(rd->core, rec);

	if (rc || rec->head.seq <= rd->from)
		return rc;
	if (rec->code == PBFT_REC_CHECKPOINT || rec->code == PBFT_REC_STABLE)
		return add_checkpoint(rd, rec);
	return rec->code == PBFT_REC_PREPARED ? add_prepared(rd, rec->head.seq) : 0;
}

/* ---- one journal ----------------------------------------------------------------------- */

static int replay(int fd, int (*fn)(void *arg, const struct pbft_record *rec), void *arg,
		  struct pbft_digest *end, const char **why)
{
	const struct pbft_journal_io io = pbft_journal_file_io_ro(&fd);
	struct pbft_journal j = { .frame = NULL };
	struct pbft_wire_id id;
	u64 bytes;
	u32 self;
	int rc;

	*why = "the journal cannot be read";
	rc = pbft_journal_file_size(fd, &bytes) ?: pbft_journal_peek(&io, &id, &self, why) ?:
	     pbft_journal_open(&j, &id, self, &io, bytes, 0, NULL, why) ?:
	     pbft_journal_replay(&j, fn, arg, why);
	*end = j.chain;
	pbft_journal_close(&j);
	return rc;
}

static int note_requests(void *last, const struct pbft_record *rec)
{
	struct pbft_digest null;

	pbft_null_digest(&null);
	if (rec->code == PBFT_REC_PREPARED && !pbft_digest_eq(&rec->digest, &null))
		*(u64 *)last = max(*(u64 *)last, rec->head.seq);
	return 0;
}

int pbft_journal_last_requests(const char *path, u64 *seq)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct pbft_digest end;
	const char *why;
	int rc;

	*seq = 0;
	if (fd < 0)
		return -errno;
	rc = replay(fd, note_requests, seq, &end, &why);
	close(fd);
	return rc;
}

/* Return 1 if the journal belongs to a voter of the latest epoch, and set s->id. */
static int identify(const struct pbft_replay *r, struct pbft_stopped *s)
{
	const struct pbft_journal_io io = pbft_journal_file_io_ro(&s->journal_fd);
	const struct pbft_config *cfg = &r->cluster->cfg;
	const char *why = "the file is empty";
	struct pbft_wire_id id;
	u64 bytes;
	u32 self;
	int rc = pbft_journal_file_size(s->journal_fd, &bytes) ?:
		 bytes ? pbft_journal_peek(&io, &id, &self, &why) : -ENODATA;

	if (rc == -ENODATA || rc == -EBADMSG)
		return pbft_report(0, "warning: %s is left out: %s", s->journal, why);
	if (rc)
		return pbft_report(rc, "%s: %s; if the journal is lost, give - in its place",
				   s->journal, rc == -EMEDIUMTYPE ? "this is not a journal" : why);
	if (id.cluster == cfg->cluster && id.epoch < cfg->epoch)
		return pbft_report(0, "warning: %s is left out: it belongs to epoch %u, and the cluster is in epoch %u",
				   s->journal, id.epoch, cfg->epoch);
	if (id.cluster != cfg->cluster || id.epoch != cfg->epoch || id.n != cfg->n ||
	    self >= cfg->n)
		return pbft_report(-EXDEV, "%s: the journal belongs to epoch %u of cluster 0x%llx, with %u replicas, which %s does not describe",
				   s->journal, id.epoch, (unsigned long long)id.cluster, id.n,
				   r->opts.cluster_file);
	if (s->id != PBFT_N_MAX && s->id != self)
		return pbft_report(-EXDEV, "%s belongs to replica %u, but %s to replica %u", s->db,
				   s->id, s->journal, self);
	s->id = self;
	return 1;
}

/* The decision does not depend on the view that a VIEW-CHANGE asks for. */
static int make_view_change(struct pbft_core *core, struct pbft_stopped *s)
{
	pbft_early_ended(core);
	pbft_leave_view(core, core->view + 1);
	s->view_change = pbft_build_view_change(core);
	if (!s->view_change)
		return pbft_report(-ENOMEM, "out of memory");
	if (pbft_vc_valid((const void *)s->view_change->data, core->cfg.k, core->cfg.l))
		return 0;
	pbft_buf_put(s->view_change);
	s->view_change = NULL;
	return pbft_report(0, "warning: %s has votes that no correct replica casts", s->journal);
}

static int read_votes(struct reading *rd, bool in_use)
{
	struct pbft_stopped *s = rd->s;
	const char *why;
	const int rc = replay(s->journal_fd, restore, rd, &s->journal_end, &why);

	s->h = rd->core->h;
	s->journal_intact = !rc;
	if (rc && rc != -EUCLEAN && rc != -EBADMSG)
		return pbft_report(rc, "%s: %s", s->journal, why);
	if (!rc && rd->core->knows_votes && !in_use)
		return make_view_change(rd->core, s);
	return pbft_report(0, "warning: %s may lack some of its replica's votes: %s", s->journal,
			   in_use ? "that replica still runs" : rc ? why :
			   "that replica had lost them, or has crashed in mode async");
}

static int read_journal(struct pbft_replay *r, struct pbft_stopped *s, u64 from)
{
	struct reading rd = { .r = r, .s = s, .from = from };
	struct pbft_config cfg = r->cluster->cfg;
	bool in_use;
	int rc;

	s->journal_fd = open(s->journal, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (s->journal_fd < 0)
		return pbft_report(-EACCES, "%s: %m", s->journal);
	/* A kernel replica goes on without its daemon. A rescue can still use what it has written. */
	in_use = flock(s->journal_fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK;
	if (in_use && !r->opts.rescue)
		return pbft_report(-EBUSY, "%s: a replica uses this journal: bring it down first",
				   s->journal);
	rc = identify(r, s);
	if (rc <= 0)
		return rc;
	cfg.self = s->id;
	cfg.restore = true;
	rd.core = pbft_core_create(&cfg, 0);
	rc = rd.core ? read_votes(&rd, in_use) : pbft_report(-ENOMEM, "out of memory");
	pbft_core_destroy(rd.core);
	return rc;
}

int pbft_journals_read(struct pbft_replay *r)
{
	u64 from = U64_MAX, seen = 0;
	int rc;

	for_each_stopped(s, r)
		if (s->usable)
			from = min(from, s->info.head.seq);
	for_each_stopped(s, r) {
		rc = s->journal ? read_journal(r, s, from) : 0;
		if (rc)
			return rc;
		if (seen & pbft_stopped_bit(s))
			return pbft_report(-EINVAL, "%s: the files of replica %u are given twice",
					   s->db ?: s->journal, s->id);
		seen |= pbft_stopped_bit(s);
	}
	return 0;
}

void pbft_journals_free(struct pbft_replay *r)
{
	tdestroy(r->numbers, free_number);
	for_each_stopped(s, r) {
		pbft_buf_put(s->view_change);
		if (s->journal_fd >= 0)
			close(s->journal_fd);
	}
}
