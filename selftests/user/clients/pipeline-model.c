// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a client's window full of operations whose results are known in advance, for the test
 * packed-operations.sh. Each CAS succeeds only directly after the one before it, which checks order
 * and exactly-once execution. The program uses only the public interface.
 *
 *	pipeline-model CLUSTER KEY ID store|reads|counter OPERATIONS SEED [NUMBER OPERATION]
 *
 * With counter, the service must be the counter of the examples. OPERATION then replaces the one of
 * that NUMBER, and must be refused.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>

#define LARGE	50000

struct expected {
	unsigned long number;
	bool read, logged, may_time_out;
	uint8_t status;
	uint32_t len;
	uint8_t result[PBFT_OP_MAX];
};

static struct pbft_client *client;
static uint8_t op[PBFT_OP_MAX], large[LARGE];
static char chain_key[32];
static unsigned long chain, completed, close_at, odd_number;
static const char *odd;

static void fail(const struct expected *e, const char *what)
{
	fprintf(stderr, "operation %lu: %s\n", e ? e->number : 0, what);
	exit(1);
}

static void check_result(const struct expected *e, uint8_t status, const void *result, uint32_t len)
{
	if ((uintptr_t)result % 8 || !result != !len)
		fail(e, "the result's address is not as documented");
	if (e->logged && status == PBFT_LOGGED)
		return;
	if (status != e->status || (!status && (len != e->len || memcmp(result, e->result, len))))
		fail(e, "the result is wrong");
}

static void done(void *arg, int err, uint8_t status, const void *result, uint32_t len)
{
	struct expected *e = arg;
	struct pbft_client *closing = client;

	if (!err)
		check_result(e, status, result, len);
	else if (!(err == -ETIMEDOUT && e->may_time_out) && !(err == -ECANCELED && !client))
		fail(e, pbft_client_strerror(err));
	free(e);
	if (++completed == close_at) {
		client = NULL;
		pbft_client_close(closing);
	}
}

static void expect_value(struct expected *e, const void *value, uint32_t len)
{
	for (int i = 0; i < 4; i++)
		e->result[1 + i] = len >> 8 * i;
	memcpy(e->result + 5, value, len);
	e->len = 5 + len;
}

static int next_link(void)
{
	const unsigned long next = chain + 1;

	return pbft_kv_cas(op, sizeof(op), chain_key, strlen(chain_key), &chain, sizeof(chain),
			   chain, &next, sizeof(next));
}

/*
 * Build an ECHO or, rarely, four GETs of the large value in a row, whose results are far larger
 * than the client expects when it packs operations.
 */
static int next_query(struct expected *e)
{
	static unsigned int run;

	run = run ? run - 1 : rand() % 400 ? 0 : 4;
	if (run) {
		expect_value(e, large, LARGE);
		return pbft_kv_get(op, sizeof(op), "large", 5);
	}
	e->len = 1 + rand() % 40;
	memset(e->result, 0, e->len);
	return pbft_kv_echo(op, sizeof(op), rand() % 200 ? rand() % 20 : rand() % LARGE, e->len - 1);
}

static int submit_to_store(struct expected *e, bool reads)
{
	const int kind = reads ? 99 : rand() % 100;
	const uint64_t timeout = rand() % 100 ? 0 : 1;
	int len, err;

	e->may_time_out = timeout;
	e->read = kind >= 85;
	e->logged = kind == 0;
	if (kind < 50) {
		len = next_link();
	} else if (kind < 65) {
		expect_value(e, &chain, sizeof(chain));
		e->result[0] = chain ? PBFT_KV_OK : PBFT_KV_NOT_FOUND;
		e->len = chain ? e->len : 1;
		len = pbft_kv_get(op, sizeof(op), chain_key, strlen(chain_key));
	} else if (kind < 68 || !(rand() % 500)) {
		e->status = PBFT_REFUSED;
		len = rand() % 2;
		op[0] = PBFT_KV_PUT;
	} else {
		len = next_query(e);
	}
	err = e->logged ? pbft_client_append(client, op, len, timeout, done, e, NULL) :
	      (e->read ? pbft_client_read : pbft_client_submit)(client, op, len, timeout, done, e);
	chain += !err && kind < 50;
	return err;
}

static int submit_to_counter(struct expected *e)
{
	const char *name = e->number == odd_number ? odd : chain_key;
	int err;

	e->status = name == odd ? PBFT_REFUSED : PBFT_DONE;
	e->len = sprintf((char *)e->result, "%lu", chain + 1);
	err = pbft_client_submit(client, name, strlen(name), 0, done, e);
	chain += !err && name != odd;
	return err;
}

static void open_client(char **argv)
{
	struct pbft_cluster *cluster;
	uint8_t key[32];
	char why[256];

	if (pbft_cluster_open(&cluster, argv[1], why, sizeof(why)) ||
	    pbft_key_load(argv[2], false, key, why, sizeof(why)))
		fail(NULL, why);
	if (pbft_client_open(&client, cluster, atoi(argv[3]), key))
		fail(NULL, "the client cannot be opened");
}

static void put_large(void)
{
	uint8_t status;
	uint32_t len;
	void *result;

	for (int i = 0; i < LARGE; i++)
		large[i] = i % 251;
	if (pbft_client_call(client, op, pbft_kv_put(op, sizeof(op), "large", 5, large, LARGE), 0,
			     &status, &result, &len) || status)
		fail(NULL, "the large value cannot be stored");
	free(result);
}

int main(int argc, char **argv)
{
	const bool counter = argc >= 7 && !strcmp(argv[4], "counter");
	struct pbft_client_stats stats = { 0 };
	unsigned long submitted = 0;

	if (argc != 7 && argc != 9)
		fail(NULL, "wrong arguments");
	close_at = atol(argv[5]);
	srand(atoi(argv[6]));
	odd_number = argc == 9 ? atol(argv[7]) : 0;
	odd = argc == 9 ? argv[8] : NULL;
	snprintf(chain_key, sizeof(chain_key), "chain%s", argv[6]);
	open_client(argv);
	if (!counter)
		put_large();
	while (client) {
		struct expected *e = malloc(sizeof(*e));
		int err;

		memset(e, 0, offsetof(struct expected, result) + 1);
		e->number = submitted + 1;
		e->len = 1;
		err = counter ? submit_to_counter(e) : submit_to_store(e, !strcmp(argv[4], "reads"));
		submitted += !err;
		if (!err)
			continue;
		if (err != -EAGAIN)
			fail(e, pbft_client_strerror(err));
		if (submitted - completed != pbft_client_outstanding(client))
			fail(e, "the number of outstanding operations is wrong");
		free(e);
		pbft_client_stats(client, &stats);
		pbft_client_poll(client, 1000000);
	}
	if (submitted != completed)
		fail(NULL, "closing the client has not ended all operations");
	printf("%llu %llu\n", (unsigned long long)stats.replies, (unsigned long long)stats.reads);
	return 0;
}
