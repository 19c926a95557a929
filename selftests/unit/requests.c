// SPDX-License-Identifier: GPL-2.0
/* Batches of requests on one store: see requests.h. */
#include <stdio.h>

#include "requests.h"

struct pbft_store *rq_store;
u64 rq_time;
u32 rq_cost;
bool rq_tentative;

static struct pbft_store_opts opts = {
	.cluster = TEST_CLUSTER, .epoch = 1, .map_size = PBFT_STORE_MAP_DEFAULT,
};

static struct pbft_store_req reqs[PBFT_BATCH_MAX];
static struct pbft_store_results results;
static u32 count;

void rq_must(int err)
{
	if (!err)
		return;
	printf("Bail out! %s\n", rq_store->err);
	exit(1);
}

static void open_store(void)
{
	char err[PBFT_ERR_MAX];

	if (pbft_apply_open(&rq_store, &opts, err, sizeof(err))) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	mdb_env_set_flags(rq_store->env, MDB_NOSYNC, 1);
}

void rq_open(const char *service)
{
	static char dir[512];
	static u32 opened;

	if (rq_store)
		pbft_store_close(rq_store);
	else
		test_begin();
	snprintf(dir, sizeof(dir), "%s%u", test_path("db"), opened++);
	opts.dir = dir;
	opts.service = pbft_service_named(service);
	open_store();
}

void rq_reopen(void)
{
	rq_must(pbft_store_commit(rq_store));
	pbft_store_close(rq_store);
	open_store();
}

void rq_add_at(u32 client, u64 session, u64 t, struct pbft_slice op)
{
	reqs[count++] = (struct pbft_store_req){
		.client = client, .session = session, .t = t,
		.op = memcpy(malloc(op.len), op.data, op.len), .op_len = op.len,
	};
}

void rq_add(u32 client, struct pbft_slice op)
{
	struct pbft_session s;
	bool known;
	u64 t;

	rq_must(pbft_store_load_session(rq_store, client, &s, &known));
	t = s.next ?: 1;
	for (u32 i = 0; i < count; i++)
		t += reqs[i].client == client;
	rq_add_at(client, s.session ?: 1, t, op);
}

struct pbft_slice rq_run(void)
{
	const struct pbft_log_head head = { .seq = rq_store->head.seq + 1, .time = rq_time };
	const u32 last = count - 1;

	results.count = 0;
	results.bytes.len = 0;
	rq_must(rq_tentative ? pbft_apply_tentative(rq_store, &head, reqs, count, &results) :
			       pbft_apply_batch(rq_store, &head, reqs, count, &results));
	rq_cost = results.r[last].cost;
	while (count)
		free((void *)reqs[--count].op);
	return (struct pbft_slice){ results.bytes.data + results.r[last].off, results.r[last].len };
}

struct pbft_slice rq_call(u32 client, struct pbft_slice op)
{
	rq_add(client, op);
	return rq_run();
}

bool rq_reads(struct pbft_slice op)
{
	const struct pbft_read read = { .client = 100, .op = op.data, .op_len = op.len };
	struct pbft_result res;
	u64 since;
	const int ret = pbft_apply_read(rq_store, &read, &res, &since);

	rq_must(min(ret, 0));
	return ret;
}

struct pbft_slice rq_packed(struct pbft_slice op, u32 copies)
{
	const struct pbft_packed head = { .magic = PBFT_PACKED_MAGIC, .count = copies };
	static u8 buf[PBFT_OP_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	mvcc_put_bytes(&w, &head, sizeof(head));
	while (copies--) {
		mvcc_put(&w, op.len, 2);
		mvcc_put_bytes(&w, op.data, op.len);
	}
	rq_must(w.len > w.cap);
	return (struct pbft_slice){ buf, w.len };
}

struct pbft_slice rq_put(const char *key, u32 size)
{
	static u8 buf[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX];

	return (struct pbft_slice){ buf, pbft_kv_put(buf, sizeof(buf), key, strlen(key), value, size) };
}

struct pbft_slice rq_echo(u32 size)
{
	static u8 buf[32];

	return (struct pbft_slice){ buf, pbft_kv_echo(buf, sizeof(buf), 0, size) };
}
