// SPDX-License-Identifier: GPL-2.0
/*
 * After its state has diverged, a daemon compares checksums of its operations with three peers to
 * find the first one that differed. Tests that search, with one peer that may be Byzantine.
 */
#include <stdio.h>
#include <unistd.h>

#include "apply/service.h"
#include "pbftd/app/divergence.h"
#include "pbftd/transfer/fetch.h"
#include "../tap.h"

struct entry {
	__le64 seq, sum;
	__le32 number, reserved;
} __packed;

static const struct pbft_service_ops service = { .name = "test", .refuses = true };
static struct pbft_apply apply[2];
static struct pbft_store ours = { .apply = &apply[0] }, theirs = { .apply = &apply[1] };
static struct pbft_trace trace, peer;
static u32 asked[4];		/* number of datagrams sent to each replica */
static struct {
	struct pbft_xfer_trace head;
	struct entry entries[64];
} last;				/* the last datagram that either side has sent */
static u32 last_len;

static void send_to(struct pbft_backend *b, u32 to, const void *data, u32 len)
{
	asked[to]++;
	memcpy(&last, data, min(len, (u32)sizeof(last)));
	last_len = len;
}

static u32 mtu(struct pbft_backend *b)
{
	return 1400;
}

static const struct pbft_backend_ops ops = { .peer_send = send_to, .peer_mtu = mtu };
#define OF_FOUR	.schedule.n = 4, .voters = { .n = 4, .total = 4, .faults = 1 }
static struct pbft_backend backend = { .ops = &ops, .self = 0, OF_FOUR };
static struct pbft_backend other = { .ops = &ops, .self = 1, OF_FOUR };

/* Record in the trace of @st that batch @seq had three operations, which all returned @result. */
static void execute(struct pbft_store *st, u64 seq, const char *result)
{
	char text[8], out[8];
	u32 i;

	pbft_trace_batch(st, seq);
	for (i = 0; i < 3; i++) {
		struct pbft_op op = { .st = st, .data = text, .number = i + 1, .client = 100 + i };

		op.len = sprintf(text, "op %u", i);
		op.result = (struct pbft_kv_writer){ (u8 *)out, sizeof(out), sprintf(out, "%s", result) };
		pbft_trace_operation(st, seq, &op);
	}
}

/*
 * Let replica @from answer our last query with the checksums of the store "theirs". Unless
 * @wrong_from is 0, the replica falsifies the checksums from that batch on.
 */
static void answers(u32 from, u64 wrong_from)
{
	const struct pbft_xfer_trace query = {
		PBFT_XFER_OF(PBFT_XFER_TRACE), .seq = cpu_to_le64(trace.peers[from].seq),
		.number = cpu_to_le32(trace.peers[from].number),
	};
	u32 i;

	pbft_trace_recv(&peer, 0, &query, sizeof(query));
	for (i = 0; wrong_from && i < ARRAY_SIZE(last.entries); i++)
		if (le64_to_cpu(last.entries[i].seq) >= wrong_from)
			last.entries[i].sum ^= 1;
	pbft_trace_recv(&trace, from, &last.head, last_len);
}

static FILE *captured;
static int real;

static void capture(void)
{
	captured = tmpfile();
	real = dup(STDERR_FILENO);
	dup2(fileno(captured), STDERR_FILENO);
}

static const char *logged(void)
{
	static char log[512];

	dup2(real, STDERR_FILENO);
	close(real);
	rewind(captured);
	log[fread(log, 1, sizeof(log) - 1, captured)] = 0;
	fclose(captured);
	log[strcspn(log, "\n")] = 0;
	return log;
}

int main(void)
{
	static struct pbft_snapshot wrong = { .seq = 45 };
	const char *log;
	u64 seq;
	u32 i;

	ours.service = &service;
	theirs.service = &service;
	pbft_trace_start(&trace, 0, 50);
	ok(!asked[1], "no peer is asked for checksums before the daemon is bound");
	pbft_trace_bind(&trace, &ours, &backend);
	pbft_trace_bind(&peer, &theirs, &other);
	pbft_trace_start(&trace, 0, 50);
	ok(!asked[1] && pbft_trace_deadline(&trace) == U64_MAX,
	   "no peer is asked for checksums if nothing was executed");

	for (seq = 1; seq <= 50; seq++) {
		execute(&ours, seq, seq == 40 ? "wrong" : "right");
		execute(&theirs, seq, "right");
	}
	/*
	 * Batch 40 diverged, but we already have a checkpoint at 45. The search must also cover the
	 * batches before that checkpoint.
	 */
	ours.snapshots[ours.n_snapshots++] = &wrong;
	pbft_trace_start(&trace, 0, 50);
	ok(asked[1] == 1 && asked[2] == 1 && asked[3] == 1 && !asked[0],
	   "all peers are asked for checksums after a divergence");
	capture();
	for (i = 0; i < 4; i++) {
		answers(1, 5);
		answers(2, 0);
	}
	log = logged();
	ok(!log[0] && trace.peers[1].found && trace.peers[2].found,
	   "no operation is blamed while two peers disagree: %s", log);
	capture();
	for (i = 0; i < 4; i++)
		answers(3, 0);
	log = logged();
	ok(strstr(log, "operation 1 of batch 40, client 100: the result or the writes differ from those on the other replicas; the operation is in "),
	   "the divergent operation is logged once two peers agree: %s", log);
	ok(pbft_trace_deadline(&trace) == U64_MAX, "the search ends once the operation is found");
	trace.installed = 45;
	pbft_trace_start(&trace, 0, 50);
	ok(trace.peers[1].seq == 46,
	   "batches that a fetched state has replaced are not searched again");

	/* Execute batch 40 again, correctly. That must discard the traces from there on. */
	execute(&ours, 40, "right");
	ok(!pbft_traced_from(&ours, 41, 0, 0) && pbft_traced_from(&ours, 40, 3, 0),
	   "executing a batch again discards the checksums of later batches");
	for (seq = 41; seq <= 6000; seq++)
		execute(&ours, seq, "right");
	ok(pbft_traced_from(&ours, 1, 0, 0)->seq == 539 && pbft_traced_from(&ours, 6000, 3, 0) &&
	   !pbft_traced_from(&ours, 6000, 4, 0),
	   "the oldest checksums are discarded: the first is now of batch %llu",
	   (unsigned long long)pbft_traced_from(&ours, 1, 0, 0)->seq);
	pbft_trace_start(&trace, 0, 6000);
	capture();
	for (i = 1; i < 4; i++)
		answers(i, 0);
	for (i = 1; i < 100; i++)
		pbft_trace_tick(&trace, i * 1000000000ull);
	log = logged();
	ok(!log[0] && pbft_trace_deadline(&trace) == U64_MAX,
	   "the search ends if the peers have discarded their checksums: %s", log);
	free(apply[0].traces);
	free(apply[1].traces);
	return done_testing();
}
