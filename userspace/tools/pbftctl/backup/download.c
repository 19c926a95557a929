// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl snapshot save FILE. It has an operation ordered, and accepts no state from before that batch.
 * It asks one voter after the other for the state, until a quorum signs what it has received.
 *
 * A lying voter could send for ever, or very slowly. So there are limits for the size and the pace,
 * and each doubles when a voter has failed by it, because it may also be too strict.
 */
#include <poll.h>
#include <unistd.h>

#include "database.h"
#include "lib/certificate/fetch.h"
#include "libpbft/client.h"
#include "libpbft/ledger/priv.h"
#include "snapshot/stream.h"

#define PORTION		(16u << 20)	/* a voter must send this much within the patience */
#define FIRST_PATIENCE	(4 * NSEC_PER_SEC)
#define FIRST_SLACK	(64u << 20)	/* the file may exceed twice the state's size by this */
#define ROUND_PAUSE_MS	200
#define NEXT_VOTER	(-1)		/* beside exit statuses; d->err has the reason */

struct download {
	const struct command *cmd;
	struct ledger l;
	int fd;			/* of the file */
	u64 since, state_bytes;
	u64 patience, slack;
	struct pbft_snap_stream stream;
	u64 received;
	int stream_error, file_error;
	struct pbft_snap_info info;
	char err[PBFT_ERR_MAX];
};

static int cluster_failed(struct download *d, int rc)
{
	failed(d->cmd, "%s%s", rc == -ENOMEM ? "out of memory" : d->err, rc != -EOPNOTSUPP ? "" :
	       "; on a replica's machine, \"pbftctl snapshot save r FILE\" saves a file without signatures");
	return rc == -ETIMEDOUT ? EXIT_TIMEOUT : EXIT_FAILED;
}

static int order(struct download *d, u64 *batch)
{
	const int rc = ledger_call_members(&d->l, PBFT_MEMBERS_POSITION, NULL, 0);

	if (rc)
		return cluster_failed(d, rc);
	if (!d->l.fields.left)
		return failed(d->cmd, PBFT_DENIED_TEXT "a snapshot needs the permission to read *");
	*batch = mvcc_get(&d->l.fields, 8);
	d->state_bytes = mvcc_get(&d->l.fields, 8);
	return 0;
}

/* An idle cluster would take long to reach its next checkpoint. */
static int reach_checkpoint(struct download *d)
{
	int rc = order(d, &d->since);
	const u64 k = pbft_client_cluster(d->l.client)->cfg.k;

	for (u64 batch = d->since; !rc && batch < DIV_ROUND_UP(d->since, k) * k;)
		rc = order(d, &batch);
	return rc;
}

/* The reader of the snapshot always has room for a frame. */
static ssize_t receive(const struct pbft_snap_file *f, void *data, size_t len)
{
	struct download *d = container_of((struct pbft_snap_file *)f, struct download, stream.file);
	const ssize_t n = d->received > 2 * d->state_bytes + d->slack ? -EFBIG :
			  pbft_stream_receive(&d->stream, data);

	d->stream_error = min_t(ssize_t, n, 0);
	d->file_error = n > 0 ? pbft_write_all(d->fd, data, n) : 0;
	errno = -(d->stream_error ?: d->file_error);
	if (errno)
		return -1;
	if ((d->received + n) / PORTION > d->received / PORTION)
		d->stream.deadline = now_ns() + d->patience;
	d->received += n;
	return n;
}

static int request(struct download *d, const struct pbft_node *voter)
{
	struct pbft_save_request rq = { PBFT_SAVE_MAGIC, .since = cpu_to_le64(d->since) };
	struct pollfd p = { .fd = d->stream.file.fd, .events = POLLOUT };
	u8 secret[32];
	int rc = p.fd < 0 ? -EHOSTUNREACH :
		 pbft_client_secret(d->l.client, voter, secret);

	if (rc)
		return rc;
	memcpy(rq.public_key, pbft_client_public_key(d->l.client), sizeof(rq.public_key));
	rq.mac = pbft_save_request_mac(&rq, secret);
	rc = poll(&p, 1, FIRST_PATIENCE / NSEC_PER_MSEC) <= 0 ? -EHOSTUNREACH :
	     pbft_write_all(p.fd, &rq, sizeof(rq)) ?: pbft_stream_begin_receiving(&d->stream, secret);
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

static int transfer(struct download *d, const struct pbft_node *voter)
{
	int rc;

	pbft_snap_info_free(&d->info);
	if (lseek(d->fd, 0, SEEK_SET) || ftruncate(d->fd, 0))
		return failed(d->cmd, "the snapshot cannot be written: %s", strerror(errno));
	d->stream = (struct pbft_snap_stream){
		.file = { pbft_dial(voter), "its file", progress_record, .transfer = receive },
		.deadline = now_ns() + d->patience,
	};
	d->received = 0;
	d->stream_error = request(d, voter);
	rc = d->stream_error ?: pbft_snap_verify(&d->stream.file, &d->info, d->err);
	pbft_aead_free(&d->stream.aead);
	if (d->stream.file.fd >= 0)
		close(d->stream.file.fd);
	if (d->file_error)
		return failed(d->cmd, "the snapshot cannot be written: %s", strerror(-d->file_error));
	d->patience <<= d->stream_error == -ETIMEDOUT;
	d->slack <<= d->stream_error == -EFBIG;
	if (d->stream_error)
		strcpy(d->err, d->stream_error == -ENODATA ? "it is busy, lags behind, or refuses" :
			       d->stream_error == -ETIMEDOUT ? "it is too slow" :
			       d->stream_error == -EFBIG ? "it sends too much" : strerror(-d->stream_error));
	return rc ? NEXT_VOTER : 0;
}

static int try_voter(struct download *d, const struct pbft_node *voter)
{
	const struct pbft_snap_info *info = &d->info;
	int rc = transfer(d, voter);

	if (rc)
		return rc;
	if (info->head.seq < d->since)
		return pbft_explain(d->err, NEXT_VOTER, "it has sent an old state");
	if (info->proof.len || info->epoch < pbft_snap_state_epoch(info) ||
	    info->epoch > pbft_snap_state_epoch(info) + 1)
		return pbft_explain(d->err, NEXT_VOTER, "it has sent a wrong header, or spare bytes");
	rc = ledger_sign(&d->l, &(struct pbft_statement){ PBFT_STATES_SNAPSHOT, info->head.seq, info->id },
			 d->patience);
	return rc == -EAGAIN ? NEXT_VOTER : rc ? cluster_failed(d, rc) : 0;
}

/* The last voters are asked first, because the first is usually the primary. */
static int try_all(struct download *d)
{
	int rc = reach_checkpoint(d) ?: NEXT_VOTER;

	for (u32 id = pbft_client_cluster(d->l.client)->n_replicas; rc == NEXT_VOTER && id--;) {
		char endpoint[PBFT_ENDPOINT_TEXT_LEN];

		if (id >= pbft_client_cluster(d->l.client)->n_replicas)
			continue;
		pbft_node_endpoint(endpoint, &pbft_client_cluster(d->l.client)->replicas[id]);
		rc = try_voter(d, &pbft_client_cluster(d->l.client)->replicas[id]);
		if (rc == NEXT_VOTER)
			report_error("warning: no snapshot from replica %u (%s): %s", id, endpoint, d->err);
	}
	return rc;
}

/* A pipe cannot take back what a lying voter has sent, so it gets the finished file. */
static int copy_to_pipe(struct download *d, int to)
{
	static u8 block[PBFT_FRAME_MAX];
	off_t at = 0;
	ssize_t n;
	int rc = 0;

	for (; !rc && (n = pread(d->fd, block, sizeof(block), at)); at += n)
		rc = n < 0 ? -errno : pbft_write_all(to, block, n);
	return rc ? failed(d->cmd, "the snapshot cannot be written: %s", strerror(-rc)) : 0;
}

static int download(struct download *d, struct pbft_snap_output *out, u64 deadline)
{
	struct evidence known = { .stable = true };
	int rc;

	progress_begin("saving");
	/* Each voter gets its turn, however much time a faulty one has wasted. */
	while ((rc = try_all(d)) == NEXT_VOTER && now_ns() < deadline)
		poll(NULL, 0, ROUND_PAUSE_MS);
	if (rc == NEXT_VOTER) {
		failed(d->cmd, "timeout; no replica has sent a state that a quorum signs");
		return EXIT_TIMEOUT;
	}
	rc = rc ?: append_proof(d->cmd, d->fd, &d->info, span_of(&d->l.note), d->l.chain.text) ?:
	     check_signatures(d->cmd, &d->info, (struct pbft_trust){ d->l.chain.fingerprint, NULL }, &known) ?:
	     out->file.path ? 0 : copy_to_pipe(d, out->file.fd);
	if (!rc && pbft_snap_output_commit(out, d->err))
		rc = failed(d->cmd, "%s", d->err);
	if (!rc)
		print_info(out->file.path ? stdout : stderr, &d->info, &known);
	return rc;
}

int download_snapshot(const struct command *cmd, struct login *l, struct pbft_snap_output *out,
		      u64 deadline)
{
	struct download d = {
		cmd, LEDGER(NULL, max_t(s64, deadline - now_ns(), 1), d.err),
		.patience = FIRST_PATIENCE, .slack = FIRST_SLACK,
	};
	FILE *staged = out->file.path ? NULL : tmpfile();
	struct pbft_cluster *cluster = NULL;
	int rc;

	if (!out->file.path && !staged)
		return failed(cmd, "no temporary file: %s", strerror(errno));
	d.fd = staged ? fileno(staged) : out->file.fd;
	if (login_cluster(l, &cluster) && login_key(l) && login_client(l, cluster, NULL, &d.l.client))
		rc = download(&d, out, deadline);
	else
		rc = login_failed(cmd, l);
	ledger_end(&d.l, 0);
	pbft_snap_info_free(&d.info);
	pbft_client_close(d.l.client);
	pbft_cluster_close(cluster);
	if (staged)
		fclose(staged);
	return rc;
}
