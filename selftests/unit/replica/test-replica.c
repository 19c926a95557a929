// SPDX-License-Identifier: GPL-2.0
/*
 * Userspace replicas in one process, on loopback. The service hashes what it executes, and
 * odd-numbered replicas execute tentatively. The tests cover agreement, large operations, a dead
 * primary, an equivocating primary, datagrams between daemons, key generations and hostile
 * datagrams.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/packed.h"
#include "replica/replica.h"
#include "../replicas.h"
#include "../tap.h"

#define MS	1000000ull

struct state {
	struct pbft_log_head head;
	struct pbft_digest hash;	/* running hash of all executed operations */
	u64 ops;
};

struct node {
	u32 id;
	struct pbft_replica *r;
	struct state s, before;		/* the current state, and the one before the last batch */
	/* Sender and length of the last datagram from another daemon. */
	u32 peer_from, peer_len;
	u8 peer_data[64];
	/* If set, this changes the PRE-PREPAREs that go to the odd-numbered replicas. */
	void (*equivocate)(struct pbft_pre_prepare *pp);
};

static struct test_cluster tc;
static struct node nodes[TEST_N_MAX];
static struct pbft_client *client;
/*
 * Counts tentative batches at replicas that should get none, and undos of any batch but the last.
 */
static u32 unexpected;

/* ---- the service ------------------------------------------------------------------ */

static void apply(void *arg, const struct pbft_log_head *head,
		  struct pbft_batch *batch, bool tentative)
{
	u32 count = batch ? pbft_batch_count(batch) : 0, i;
	struct pbft_result results[PBFT_BATCH_MAX] = { 0 };
	static struct pbft_digest kept[PBFT_BATCH_MAX];
	struct node *n = arg;

	unexpected += tentative && n->id % 2 == 0;
	n->before = n->s;
	for (i = 0; i < count; i++) {
		struct pbft_batch_req req;
		struct pbft_iov iov[2];

		pbft_batch_req(batch, i, &req);
		iov[0].base = &n->s.hash;
		iov[0].len = sizeof(n->s.hash);
		iov[1].base = req.op;
		iov[1].len = req.op_len;
		pbft_hash(&n->s.hash, iov, 2);
		kept[i] = n->s.hash;
		results[i].status = PBFT_ST_OK;
		results[i].data = &kept[i];
		results[i].len = sizeof(kept[i]);
		n->s.ops += !pbft_op_begins_with(req.op, req.op_len, PBFT_PACKING_QUERY);
	}
	n->s.head = *head;
	if (pbft_replica_executed(n->r, head->seq, results, count))
		diag("replica %u refuses results of %llu", n->id,
		     (unsigned long long)head->seq);
}

static void undo(void *arg, u64 seq)
{
	struct node *n = arg;

	unexpected += n->s.head.seq != seq || n->before.head.seq != seq - 1;
	n->s = n->before;
}

static void snapshot(void *arg, u64 seq)
{
	struct node *n = arg;

	pbft_replica_checkpointed(n->r, seq, &n->s.hash);
}

/* The whole state is one digest, so a state transfer only needs to copy the requested digest. */
static void fetch_state(void *arg, const struct pbft_log_head *head,
			const struct pbft_digest *app, u64 peers)
{
	struct node *n = arg;

	n->s.hash = *app;
	n->s.head = *head;
	pbft_replica_state_installed(n->r, head->seq, app);
}

static void peer_recv(void *arg, u32 peer, const void *data, u32 len)
{
	struct node *n = arg;

	n->peer_from = peer;
	n->peer_len = len;
	memcpy(n->peer_data, data, min(len, (u32)sizeof(n->peer_data)));
}

static void forge_batch_digest(struct pbft_pre_prepare *pp)
{
	pp->digest.b[0] ^= 1;
}

/* Claim a false digest for the only request of a batch, and make the batch's digest match it. */
static void forge_request_digest(struct pbft_pre_prepare *pp)
{
	struct pbft_entry *e = (void *)pp->entries;

	if (le32_to_cpu(pp->count) != 1)
		return;
	e->digest.b[0] ^= 1;
	pbft_batch_digest(&pp->digest, le64_to_cpu(pp->hdr.seq), le64_to_cpu(pp->time), &e->digest,
			  1);
}

/* The filter for outgoing messages. */
static struct pbft_buf *equivocate(void *arg, u32 to, struct pbft_buf *msg)
{
	const struct pbft_hdr *h = (const void *)msg->data;
	struct node *n = arg;
	struct pbft_buf *other;

	if (!n->equivocate || h->type != PBFT_PRE_PREPARE || !(to & 1))
		return msg;
	other = pbft_buf_alloc(msg->len);
	memcpy(other->data, msg->data, msg->len);
	other->len = msg->len;
	n->equivocate((void *)other->data);
	return other;
}

static const struct pbft_replica_ops ops[2] = {
	{
		.apply = apply,
		.snapshot = snapshot,
		.fetch_state = fetch_state,
		.peer_recv = peer_recv,
		.filter = equivocate,
	}, {
		.apply = apply,
		.undo = undo,
		.snapshot = snapshot,
		.fetch_state = fetch_state,
		.peer_recv = peer_recv,
		.filter = equivocate,
	},
};

/* ---- the cluster -------------------------------------------------------------------- */

static bool start(u32 i, bool genesis)
{
	static const struct pbft_log_head none;
	struct pbft_replica_config cfg = {
		.cluster = &tc.cluster, .self = i, .private_key = tc.keys[i],
		.genesis = genesis, .ops = &ops[i % 2], .arg = &nodes[i],
	};
	char err[256];

	memset(&nodes[i], 0, sizeof(nodes[i]));
	nodes[i].id = i;
	if (pbft_replica_create(&nodes[i].r, &cfg, err, sizeof(err))) {
		diag("%s", err);
		return false;
	}
	return !pbft_replica_bind(nodes[i].r, &none);
}

static void kill_replica(u32 i)
{
	pbft_replica_destroy(nodes[i].r);
	nodes[i].r = NULL;
}

static bool start_all(u32 n, const char *options)
{
	bool good = test_cluster_make(&tc, n, options);
	u32 i;

	for (i = 0; good && i < n; i++)
		good = start(i, true);
	return good && !pbft_client_open(&client, &tc.cluster, TEST_CLIENT,
					 tc.client_keys[0]);
}

static void stop_all(void)
{
	u32 i;

	pbft_client_close(client);
	for (i = 0; i < tc.n; i++)
		kill_replica(i);
	pbft_cluster_free(&tc.cluster);
}

static void turn(void)
{
	u32 i;

	for (i = 0; i < tc.n; i++)
		if (nodes[i].r)
			pbft_replica_poll(nodes[i].r, 0);
	pbft_client_poll(client, 0);
}

/* Run the event loops until @done, for at most @limit ns. */
static bool run(bool (*done)(void), u64 limit)
{
	u64 end = now_ns() + limit;

	while (!done()) {
		if (now_ns() > end)
			return false;
		turn();
	}
	return true;
}

/* ---- the client ---------------------------------------------------------------------- */

static u32 answered, failed, wanted;

static void on_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	if (err || status != PBFT_ST_OK || len != sizeof(struct pbft_digest))
		failed++;
	answered++;
}

static bool all_answered(void)
{
	return answered == wanted;
}

static bool submit(u32 count, u32 len, u64 limit)
{
	static u8 op[PBFT_OP_MAX];
	u64 end = now_ns() + limit;
	u32 sent = 0, k;

	answered = 0;
	failed = 0;
	wanted = count;
	while (sent < count && now_ns() < end) {
		for (k = 0; k < len; k++)
			op[k] = sent + k;
		if (!pbft_client_submit(client, op, len, limit, on_done, NULL))
			sent++;
		else
			turn();
	}
	return run(all_answered, limit) && !failed;
}

static bool all_even(void)
{
	struct node *first = NULL;
	u32 i;

	for (i = 0; i < tc.n; i++) {
		if (!nodes[i].r)
			continue;
		if (!first)
			first = &nodes[i];
		if (nodes[i].s.head.seq != first->s.head.seq ||
		    !pbft_digest_eq(&nodes[i].s.head.chain, &first->s.head.chain) ||
		    !pbft_digest_eq(&nodes[i].s.hash, &first->s.hash))
			return false;
	}
	return true;
}

/*
 * Does replica 0 have a stable checkpoint, without a view change? The load may not reach a
 * checkpoint by itself, so the test waits until the idle primary's null batches have filled the
 * checkpoint interval.
 */
static bool stable_in_view_0(void)
{
	struct pbft_status st;

	pbft_replica_status(nodes[0].r, &st);
	return st.view == 0 && st.h > 0;
}

static void test_agreement(void)
{
	/*
	 * This service would execute a retransmitted request twice, so use a timeout so long that
	 * none is retransmitted.
	 */
	ok(start_all(4, "Timeout = 60s\nHeartbeat = 100ms\n"),
	   "four replicas start");
	ok(submit(1, 10, 20000 * MS), "one operation succeeds");
	ok(submit(500, 100, 60000 * MS), "500 operations succeed");
	ok(submit(20, 20000, 60000 * MS), "20 operations larger than the MTU succeed");
	ok(submit(2, PBFT_OP_MAX, 60000 * MS), "two operations of the maximum size succeed");
	ok(run(all_even, 120000 * MS), "all replicas reach the same state");
	ok(nodes[0].s.ops == 523 && nodes[3].s.ops == 523,
	   "each operation is executed once");
	ok(run(stable_in_view_0, 120000 * MS),
	   "the cluster has a stable checkpoint and is still in view 0");
	ok(pbft_replica_counters(nodes[1].r)->tentative &&
	   !pbft_replica_counters(nodes[0].r)->tentative,
	   "replicas that can undo execute before the commit");
}

static void test_peer_data(void)
{
	u8 big[65536] = "state";
	u32 mtu = pbft_replica_peer_mtu(nodes[1].r), i;

	ok(!pbft_replica_peer_send(nodes[1].r, 2, big, mtu) &&
	   pbft_replica_peer_send(nodes[1].r, 2, big, mtu + 1) == -EMSGSIZE &&
	   pbft_replica_peer_send(nodes[1].r, 1, big, 1) == -EINVAL &&
	   pbft_replica_peer_send(nodes[1].r, 4, big, 1) == -EINVAL,
	   "sending peer data checks the size and the destination");
	for (i = 0; i < 100 && !nodes[2].peer_len; i++)
		turn();
	ok(nodes[2].peer_from == 1 && nodes[2].peer_len == mtu &&
	   !memcmp(nodes[2].peer_data, "state", 5),
	   "peer data of the full MTU arrives at its destination");
}

static struct pbft_replica_stats stats(u32 i)
{
	struct pbft_replica_stats st;

	pbft_replica_stats(nodes[i].r, &st);
	return st;
}

static void test_keys(void)
{
	struct pbft_replica_stats before = stats(2), after;

	pbft_replica_set_key(nodes[1].r, 1);
	ok(submit(50, 100, 60000 * MS), "operations succeed after a replica changes its keys");
	pbft_replica_set_key(nodes[1].r, 2);
	ok(submit(50, 100, 60000 * MS) && run(all_even, 120000 * MS),
	   "the replicas agree after a second key change");
	after = stats(2);
	ok(before.drops[PBFT_DROP_KEY] == after.drops[PBFT_DROP_KEY] &&
	   before.drops[PBFT_DROP_MAC] == after.drops[PBFT_DROP_MAC],
	   "no message is dropped because of the key changes");
}

static void send_raw(u32 i, const void *data, u32 len)
{
	const struct pbft_node *n = &tc.cluster.replicas[i];
	int fd = socket(AF_INET, SOCK_DGRAM, 0);

	sendto(fd, data, len, 0, (const void *)&n->endpoint, n->endpoint_len);
	close(fd);
}

static void test_hostile(void)
{
	struct pbft_wire_id id = { 0x5eed, tc.cluster.cfg.epoch, 4 };
	struct pbft_replica_stats before = stats(3), after;
	u8 junk[1400] __aligned(8);
	u32 i, k;

	for (i = 0; i < 2000; i++) {
		u32 len = rand() % sizeof(junk);
		struct pbft_hdr *h = (void *)junk;

		for (k = 0; k < sizeof(junk); k++)
			junk[k] = rand();
		if (i % 2) {
			len = max(len, 200u);
			pbft_wire_header(h, &id, 1 + rand() % PBFT_TYPE_MAX,
					 len - PBFT_MAC_LEN * (1 + 3 * (rand() % 2)),
					 rand() % 2 ? (u32)rand() % 4 : TEST_CLIENT, 0, 1);
			h->key_id = rand() % 3;
		}
		send_raw(3, junk, len);
		turn();
	}
	for (i = 0; i < 20; i++)
		turn();
	after = stats(3);
	ok(after.drops[PBFT_DROP_MAGIC] - before.drops[PBFT_DROP_MAGIC] > 900,
	   "noise is dropped, and counted by reason");
	ok(after.drops[PBFT_DROP_MAC] > before.drops[PBFT_DROP_MAC],
	   "forged messages are dropped, and counted as bad MACs");
	ok(submit(20, 100, 60000 * MS), "operations succeed after noise and forgeries");
}

static bool view_moved(void)
{
	struct pbft_status st;

	pbft_replica_status(nodes[2].r, &st);
	return st.view > 0 && !st.pending;
}

static bool recovered(void)
{
	struct pbft_status st;

	pbft_replica_status(nodes[0].r, &st);
	return !st.mute && !st.pending && !st.fetching && all_even();
}

static void test_dead_primary(void)
{
	stop_all();
	ok(start_all(4, "Timeout = 300ms\nHeartbeat = 100ms\n") && submit(300, 100, 120000 * MS),
	   "four replicas work with a short timeout");
	kill_replica(0);
	ok(submit(100, 100, 120000 * MS), "operations succeed after the primary dies");
	ok(run(view_moved, 120000 * MS),
	   "the replicas have changed the view after the primary died");
	ok(run(all_even, 120000 * MS), "the three surviving replicas agree");
	ok(start(0, false), "the former primary restarts without any state");
	ok(submit(300, 100, 120000 * MS), "operations succeed while the former primary recovers");
	ok(run(recovered, 120000 * MS),
	   "the former primary catches up and votes again");
	stop_all();
}

static void test_equivocation(void)
{
	ok(start_all(4, "Timeout = 200ms\n"), "four replicas start");
	nodes[0].equivocate = forge_batch_digest;
	ok(submit(50, 100, 120000 * MS) && run(view_moved, 120000 * MS),
	   "an equivocating primary is replaced by a view change");
	nodes[0].equivocate = NULL;
	ok(submit(50, 100, 120000 * MS) && run(all_even, 60000 * MS),
	   "all replicas agree after the equivocation");
	stop_all();
}

static void test_sizes(void)
{
	static const u32 sizes[] = { 5, 7, 13, 31 };
	u32 i;

	for (i = 0; i < ARRAY_SIZE(sizes); i++) {
		bool good = start_all(sizes[i], "Timeout = 5s\n") &&
			    submit(50, 200, 120000 * MS) &&
			    run(all_even, 60000 * MS);

		ok(good, "%u replicas agree", sizes[i]);
		stop_all();
	}
}

static bool dropped_wrong_macs(void)
{
	return stats(3).drops[PBFT_DROP_MAC] > 10;
}

/*
 * A cluster must work with HMAC. A replica that then restarts with another MAC must reject its
 * peers' messages.
 */
static void test_hmac(void)
{
	ok(start_all(4, "Timeout = 5s\nMac = hmac(sha256)\n") &&
	   submit(50, 100, 60000 * MS) && submit(2, 20000, 60000 * MS) &&
	   run(all_even, 120000 * MS), "four replicas with HMAC-SHA256 agree");
	kill_replica(3);
	strcpy(tc.cluster.mac, PBFT_MAC_DEFAULT);
	ok(start(3, false) && run(dropped_wrong_macs, 60000 * MS),
	   "a replica with another MAC algorithm rejects its peers' messages");
	ok(submit(20, 100, 60000 * MS),
	   "the cluster works without the replica that has another MAC algorithm");
	stop_all();
}

static u32 requests_hashed;

typeof(pbft_request_digest) __real_pbft_request_digest, __wrap_pbft_request_digest;

void __wrap_pbft_request_digest(struct pbft_digest *out, u32 id, u64 session, u64 t,
				const void *op, u32 op_len)
{
	requests_hashed++;
	__real_pbft_request_digest(out, id, session, t, op, op_len);
}

/*
 * Have the two backups that received a false digest hashed the request again? The count also
 * includes one hash by the client and one by each of the four replicas.
 */
static bool backups_have_hashed(void)
{
	return requests_hashed >= 1 + 4 + 2;
}

/* With encryption, the core reuses the digest that the host computes to verify a long request. */
static void test_digest_reuse(void)
{
	static const char options[] = "Encrypt = yes\nInlineMax = 1000\nStatusInterval = 60s\n"
				      "Timeout = 600s\nTimeoutMax = 600s\nHeartbeat = 600s\n";
	static const u8 op[1000];
	static const u32 sizes[] = { 1000, 1100 };
	u32 i;

	for (i = 0; i < ARRAY_SIZE(sizes); i++) {
		const bool started = start_all(4, options);

		requests_hashed = 0;
		ok(started && submit(1, sizes[i], 60000 * MS) && run(all_even, 60000 * MS) &&
		   requests_hashed == 1 + 4,
		   "the client and each replica hash a request of %u bytes once", sizes[i]);
		stop_all();
	}
	ok(start_all(4, options), "four replicas start with encryption");
	nodes[0].equivocate = forge_request_digest;
	requests_hashed = 0;
	ok(!pbft_client_submit(client, op, sizeof(op), 0, on_done, NULL) &&
	   run(backups_have_hashed, 60000 * MS) &&
	   pbft_replica_counters(nodes[2].r)->pre_prepares == 1 &&
	   !pbft_replica_counters(nodes[1].r)->pre_prepares,
	   "a backup refuses a batch that claims a false digest for an authentic request");
	stop_all();
}

static void test_refusals(void)
{
	struct pbft_replica_config cfg = { .cluster = &tc.cluster, .ops = &ops[0] };
	struct pbft_replica *r, *twice;
	char err[256];

	test_cluster_make(&tc, 4, "");
	cfg.private_key = tc.keys[1];
	ok(pbft_replica_create(&r, &cfg, err, sizeof(err)) == -EKEYREJECTED,
	   "creating a replica with another replica's key fails: %s", err);
	cfg.self = 9;
	ok(pbft_replica_create(&r, &cfg, err, sizeof(err)) == -ENOENT,
	   "creating a replica with an id outside the cluster fails: %s", err);
	cfg.self = 1;
	strcpy(tc.cluster.mac, "cmac(aes)");
	ok(pbft_replica_create(&r, &cfg, err, sizeof(err)) == -EOPNOTSUPP,
	   "creating a replica with an unsupported MAC fails: %s", err);
	strcpy(tc.cluster.mac, PBFT_MAC_DEFAULT);
	ok(!pbft_replica_create(&r, &cfg, err, sizeof(err)),
	   "a replica is created with a valid configuration");
	ok(pbft_replica_create(&twice, &cfg, err, sizeof(err)) == -EADDRINUSE,
	   "creating a replica fails if its endpoint is in use: %s", err);
	pbft_replica_destroy(r);
	pbft_cluster_free(&tc.cluster);
}

int main(void)
{
	test_refusals();
	test_agreement();
	test_peer_data();
	test_keys();
	test_hostile();
	test_dead_primary();
	test_equivocation();
	test_sizes();
	test_hmac();
	test_digest_reuse();
	ok(!unexpected, "no replica undid another batch than its last");
	return done_testing();
}
