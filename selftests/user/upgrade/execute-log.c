// SPDX-License-Identifier: GPL-2.0
/*
 * execute-log DIRECTORY SERVICE: executes the commands on standard input on a new store of the
 * cluster in members/fixture.h. The store begins at cluster version 0. convert-log is the same with
 * the converter's rules, and same-results.sh also builds this file with the releases.
 *
 * A command is a struct command and its data. An answer is length(4), status(1) and data.
 */
#include <stdio.h>

#include "apply/service.h"
#include "store/format.h"
#include "store/origin.h"
#include "../../members/fixture.h"

#ifdef BEFORE_0_4_0
#define pbft_apply_batch	pbft_store_apply
#define pbft_apply_read		pbft_store_read
#endif

#ifdef RELEASE_0_1_0C
#define pbft_apply_open		pbft_store_open
#define RESULT_BYTES(res)	((res).buf)
#else
#include "pbftd/votes/vote.h"
#define RESULT_BYTES(res)	((res).bytes.data)
#endif

#define NO_ANSWER	255

struct command {
	char type;
	u32 client, len;
	u64 number;
} __packed;

static struct pbft_store *st;
static struct pbft_store_req reqs[PBFT_BATCH_MAX];
static u32 count;

static void must(int err)
{
	if (err >= 0)
		return;
	fprintf(stderr, "execute-log: %s: %s\n", strerror(-err), st->err);
	exit(1);
}

static void answer(u8 status, const void *data, u32 len)
{
	fwrite(&len, sizeof(len), 1, stdout);
	putchar(status);
	if (len)
		fwrite(data, 1, len, stdout);
}

static void apply(u64 time)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = time };
	struct pbft_store_results res = { 0 };

	must(pbft_apply_batch(st, &head, reqs, count, &res));
	for (u32 i = 0; i < count; i++) {
		answer(res.r[i].status, RESULT_BYTES(res) + res.r[i].off, res.r[i].len);
		free((void *)reqs[i].op);
	}
	count = 0;
	pbft_store_results_free(&res);
}

static void read_unordered(const struct command *c, const void *op)
{
	const struct pbft_read read = { .client = c->client, .session = 1, .op = op, .op_len = c->len };
	struct pbft_result res;
	u64 since;
	const int ret = pbft_apply_read(st, &read, &res, &since);

	must(ret);
	if (ret)
		answer(res.status, res.data, res.len);
	else
		answer(NO_ANSWER, NULL, 0);
}

/* This takes over @data. */
static void run(const struct command *c, char *data)
{
	struct pbft_origin origin;
	struct pbft_digest root;

	switch (c->type) {
	case 'q':	/* queue a request with this number */
		must(count < ARRAY_SIZE(reqs) ? 0 : -E2BIG);
		reqs[count++] = (struct pbft_store_req){ c->client, 1, c->number, data, c->len };
		return;
	case 'x':	/* execute the queued requests at this time */
		apply(c->number);
		break;
	case 'r':
		read_unordered(c, data);
		break;
	case 'd':
		must(pbft_store_root(st, &root));
		answer(0, &root, sizeof(root));
		break;
	case 's':	/* count a restore from a snapshot */
		must(pbft_store_begin(st) ?: pbft_store_origin(st, &origin));
		origin.restores++;
		must(pbft_store_set_origin(st, &origin));
		break;
#ifndef BEFORE_0_4_0
	case 'v':	/* set the cluster version, as a restore does */
		must(pbft_store_enable_version(st, c->number));
		break;
#endif
	case 'm':	/* return the signed change with these steps, or without any the bootstrap */
		if (c->len)
			make_change(st->members.now ?: first_file(), data, "12");
		else
			make_bootstrap(first_file(), 0xf);
		answer(0, &next_op, next_op_len);
		break;
	default:
		must(-EINVAL);
	}
	fflush(stdout);
	free(data);
}

int main(int argc, char **argv)
{
	const struct pbft_cluster *file = first_file();
	struct pbft_store_opts opts = {
		.cluster = file->cfg.cluster, .epoch = file->cfg.epoch, .file = file, .map_size = 1 << 28,
	};
	char err[PBFT_ERR_MAX];
	struct command c;

	if (argc != 3)
		return 2;
	opts.dir = argv[1];
	opts.service = pbft_service_named(argv[2]);
#ifdef RELEASE
	opts.summed = true;
#else
	opts.converts = true;
#endif
	if (pbft_apply_open(&st, &opts, err, sizeof(err))) {
		fprintf(stderr, "execute-log: %s\n", err);
		return 1;
	}
	mdb_env_set_flags(st->env, MDB_NOSYNC, 1);
#ifndef RELEASE_0_1_0C
	st->apply->execute_vote = pbft_vote_execute;
#endif
	while (fread(&c, sizeof(c), 1, stdin) == 1) {
		char *data = c.len <= PBFT_OP_MAX ? calloc(1, c.len + 1) : NULL;

		must(data && fread(data, 1, c.len, stdin) == c.len ? 0 : -EINVAL);
		run(&c, data);
	}
	pbft_store_close(st);
	return 0;
}
