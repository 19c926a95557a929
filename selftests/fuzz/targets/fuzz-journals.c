// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes how pbft-convert loads four journals, and chooses the log for a conversion and a rescue.
 *
 * The input is a struct setup, and then records as a journal stores them. Each follows a byte whose
 * low bits name the journals that get it, and a 16-bit length. The target seals the frames, as a
 * faulty replica would.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "../lib/reports.h"
#include "apply/requests.h"
#include "convert/convert.h"
#include "core/journal/layout.h"
#include "lib/journal/file.h"

#define N		4
#define BYTES		(64 * PBFT_JOURNAL_BLOCK)
#define ENDS_FRAME	0x10	/* in the byte before a record */

struct setup {
	__le64 cluster;
	u8 version;
	u8 small_window;
	u8 lost;		/* these journals are not given */
	u8 database_seq;
	u8 flip;		/* these bits of the last journal are damaged, at this offset: */
	__le16 flip_at;
} __packed;

static struct pbft_cluster cluster;

static int make_journal(const struct setup *setup, u32 self, struct fuzz_in in)
{
	static const u8 nonce[PBFT_JOURNAL_NONCE];
	const struct pbft_wire_id id = { .cluster = cluster.cfg.cluster, .epoch = 1, .n = N };
	const int fd = memfd_create("journal", MFD_CLOEXEC);
	const struct pbft_journal_io io = pbft_journal_file_io(&fd);
	struct pbft_journal j;
	const char *why = "";

	fuzz_check(!ftruncate(fd, BYTES) &&
		   !pbft_journal_open(&j, &id, self, &io, BYTES, 0, nonce, &why) &&
		   !pbft_journal_upgrade(&j, setup->version), "%s: %m", why);
	while (in.left) {
		const u8 to = fuzz_u8(&in);
		const size_t wanted = fuzz_u16(&in), len = min(wanted, in.left);

		if (to & BIT_ULL(self) && len <= FRAME_MAX - j.used) {
			memcpy(j.frame + j.used, in.p, len);
			j.used += len;
		}
		/* A full journal merely lacks the rest. */
		if (to & ENDS_FRAME && pbft_journal_sync(&j))
			break;
		in.p += len;
		in.left -= len;
	}
	(void)!pbft_journal_sync(&j);
	pbft_journal_close(&j);
	return fd;
}

static void damage(int fd, off_t at, u8 flip)
{
	u8 byte;

	fuzz_check(pread(fd, &byte, 1, at) == 1, "read: %m");
	byte ^= flip;
	fuzz_check(pwrite(fd, &byte, 1, at) == 1, "write: %m");
}

/* Each chosen batch must be prepared in a journal, and readable to its last byte. */
static void walk(const struct pbft_replay *r, struct pbft_log_head *head, u64 count)
{
	static struct pbft_store_req reqs[PBFT_BATCH_MAX];

	while (count--) {
		const struct pbft_batch *batch = pbft_log_next(r, head);
		const u32 requests = pbft_store_requests(batch, reqs);

		fuzz_check(!batch || (head->seq <= r->last_prepared &&
				      pbft_number_of(r, head->seq)->chosen->journals),
			   "batch %llu is not prepared", (unsigned long long)head->seq);
		for (u32 i = 0; i < requests; i++)
			pbft_hash_labelled("op", reqs[i].op, reqs[i].op_len);
	}
}

static void choose_for_conversion(struct pbft_replay *r, struct pbft_log_head from)
{
	struct pbft_log_head base;
	u32 witnesses = 0;

	if (fuzz_reported(pbft_log_decide(r, &base)))
		return;
	for_each_stopped(s, r)
		witnesses += s->view_change && s->journal_intact;
	fuzz_check(witnesses >= N - 1, "%u journals have decided the log", witnesses);
	if (from.seq < base.seq)
		pbft_log_connects(r, from, &base);
	walk(r, &base, cluster.cfg.l);
}

static void choose_for_rescue(struct pbft_replay *r, struct pbft_log_head from)
{
	const u64 end = pbft_log_extend(r, from.seq, U64_MAX);
	struct pbft_log_head head = from;

	for (u64 seq = from.seq + 1; seq <= end; seq++) {
		const struct pbft_number *n = pbft_number_of(r, seq);

		fuzz_check(n && n->chosen, "a number was skipped");
		for (const struct pbft_claim *c = n->claims; c; c = c->next)
			fuzz_check(c == n->chosen || c->view < n->chosen->view,
				   "another batch is prepared in the same or a later view");
	}
	walk(r, &head, end - from.seq);
	fuzz_check(pbft_log_connects(r, from, &head), "the log does not lead to its own end");
}

static void configure(const struct setup *setup)
{
	struct pbft_config *cfg = &cluster.cfg;

	pbft_config_default(cfg);
	cfg->n = N;
	cfg->cluster = le64_to_cpu(setup->cluster) ?: 1;
	cfg->epoch = 1;
	cfg->k = setup->small_window ? 8 : 64;
	cfg->l = setup->small_window ? 16 : 256;
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	struct pbft_stopped replica[N];
	struct pbft_replay r = {
		.opts.cluster_file = "cluster.conf", .cluster = &cluster, .replica = replica,
		.count = N,
	};
	struct fuzz_in in = { data, size };
	struct setup setup = { 0 };
	u64 last = 0, seq;
	char path[N][32];
	int fd[N];

	fuzz_bytes(&in, &setup, sizeof(setup));
	configure(&setup);
	pbft_voters_init(&r.voters, &cluster.cfg);
	for (u32 i = 0; i < N; i++) {
		fd[i] = make_journal(&setup, i, in);
		snprintf(path[i], sizeof(path[i]), "/proc/self/fd/%d", fd[i]);
		replica[i] = (struct pbft_stopped){
			.journal = setup.lost & BIT_ULL(i) ? NULL : path[i], .journal_fd = -1,
			.id = PBFT_N_MAX, .usable = true, .info.head.seq = setup.database_seq,
		};
	}
	damage(fd[N - 1], le16_to_cpu(setup.flip_at), setup.flip);
	if (!fuzz_reported(pbft_journals_read(&r))) {
		choose_for_conversion(&r, replica->info.head);
		choose_for_rescue(&r, replica->info.head);
	}
	pbft_journals_free(&r);
	for (u32 i = 0; i < N; i++) {
		pbft_journal_last_requests(path[i], &seq);
		last = max(last, seq);
		close(fd[i]);
	}
	fuzz_check(last >= r.last_prepared, "snapshot save would miss batch %llu",
		   (unsigned long long)r.last_prepared);
	return 0;
}
