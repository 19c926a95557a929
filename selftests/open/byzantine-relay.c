// SPDX-License-Identifier: GPL-2.0
/*
 * open-byzantine: plays a voter's relay (the client through which a daemon submits the requests of
 * unregistered, "open" clients) and floods the cluster. It generates valid requests, and votes in
 * advance for refills of its quota. It exits after the given number of requests or on SIGTERM, and
 * prints how many have executed and the milliseconds since its first.
 */
#include <err.h>
#include <pbft/client.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/config/cluster.h"
#include "lib/open/wire.h"

#define PAUSE	(10 * NSEC_PER_MSEC)

static struct pbft_cluster *cluster;
static struct pbft_client *client;
static struct pbft_open_challenge challenge;
static volatile sig_atomic_t stopped;
static u32 executed;
static u8 key[32];

static void stop(int signal)
{
	stopped = 1;
}

/*
 * Fetch the current proof-of-work challenge from a single voter, chosen round robin. If that voter
 * does not answer, keep the previous challenge.
 */
static void ask_challenge(void)
{
	static struct pbft_open_answer a;
	static u32 turn;
	const struct pbft_node *voter = &cluster->replicas[turn++ % cluster->n_replicas];
	struct pbft_open_query q = {
		.cluster = cpu_to_le64(cluster->cfg.cluster), .epoch = cpu_to_le32(cluster->cfg.epoch),
		.voter = cpu_to_le16(voter->id), .reply_key = { 9 }, .since = cpu_to_le64(U64_MAX),
	};
	const int fd = socket(voter->endpoint.ss_family, SOCK_STREAM, 0);

	memcpy(q.magic, PBFT_OPEN_ASK_MAGIC, sizeof(q.magic));
	if (!connect(fd, (const void *)&voter->endpoint, voter->endpoint_len) &&
	    send(fd, &q, sizeof(q), MSG_NOSIGNAL) == sizeof(q) &&
	    recv(fd, &a, PBFT_OPEN_ANSWER_HEAD, MSG_WAITALL) == PBFT_OPEN_ANSWER_HEAD && a.challenge.stamp)
		challenge = a.challenge;
	close(fd);
}

static void answered(void *count, int err, u8 status, const void *result, u32 len)
{
	if (err && err != -ECANCELED)
		errx(1, "%s", pbft_client_strerror(err));
	if (count && !err && status == PBFT_DONE)
		++*(u32 *)count;
}

static void submit(const void *op, u32 len, u32 *count)
{
	int rc;

	while ((rc = pbft_client_submit(client, op, len, 0, answered, count)) == -EAGAIN && !stopped)
		pbft_client_poll(client, PAUSE);
	if (rc && !stopped)
		errx(1, "%s", pbft_client_strerror(rc));
	pbft_client_poll(client, 0);
}

static void request(void)
{
	struct pbft_open_request r = { .cluster = cpu_to_le64(cluster->cfg.cluster), .since = challenge.since };
	struct pbft_digest what, id;

	memcpy(r.magic, PBFT_OPEN_MAGIC, sizeof(r.magic));
	if (getrandom(r.salt, sizeof(r.salt), 0) != sizeof(r.salt) || pbft_sign_key(r.key, key))
		errx(1, "cannot make a request");
	what = pbft_open_to_sign(&r, PBFT_OPEN_HEAD);
	if (pbft_sign(r.signature, key, &what))
		errx(1, "cannot sign");
	id = pbft_open_id(&r, PBFT_OPEN_HEAD);
	while (!pbft_open_solve(&r, &id, &challenge, 1 << 16) && !stopped)
		ask_challenge();
	submit(&r, PBFT_OPEN_HEAD, &executed);
}

/*
 * Vote for the next three refills of the relay quotas. Refills are numbered, and this program
 * cannot read the current number from the replicated state, so estimate it from the count of
 * executed requests.
 */
static void refill_vote(void)
{
	for (u64 i = 1; i <= 3; i++) {
		const struct pbft_open_refill_vote c = pbft_open_refill_vote(executed / PBFT_OPEN_QUOTA + i);

		submit(&c, sizeof(c), NULL);
	}
}

int main(int argc, char **argv)
{
	char why[512];
	u32 voter, requests;
	u64 began;
	int rc;

	if (argc != 5)
		errx(2, "usage: open-byzantine CLUSTERFILE KEYFILE VOTER REQUESTS");
	voter = atoi(argv[3]);
	requests = atoi(argv[4]);
	if (pbft_cluster_open(&cluster, argv[1], why, sizeof(why)) ||
	    pbft_key_load(argv[2], false, key, why, sizeof(why)))
		errx(1, "%s", why);
	if (voter >= cluster->n_replicas)
		errx(1, "there is no voter %u", voter);
	rc = pbft_client_open(&client, cluster, pbft_cluster_relay(cluster, voter), key);
	if (rc)
		errx(1, "%s", pbft_client_strerror(rc));
	signal(SIGTERM, stop);
	for (ask_challenge(); !challenge.stamp && !stopped; ask_challenge())
		pbft_client_poll(client, PAUSE);
	began = now_ns();
	for (u32 i = 1; i <= requests && !stopped; i++) {
		request();
		if (!(i % PBFT_OPEN_QUOTA)) {
			refill_vote();
			ask_challenge();
		}
	}
	while (pbft_client_outstanding(client) && !stopped)
		pbft_client_poll(client, PAUSE);
	printf("%u %llu\n", executed, (unsigned long long)((now_ns() - began) / NSEC_PER_MSEC));
	pbft_client_close(client);
	pbft_cluster_close(cluster);
	return 0;
}
