// SPDX-License-Identifier: GPL-2.0
/*
 * open-flood: runs many unregistered (open) clients concurrently for some seconds, with a fresh key
 * for each operation.
 */
#include <err.h>
#include <pbft/kv.h>
#include <pbft/open.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/util/clock.h"

#define CLIENTS_MAX	200

static struct pbft_cluster *cluster;
static u64 until;

static void *flood(void *arg)
{
	static const char value[1000];
	u8 op[PBFT_OPEN_OP_MAX], status;
	const int len = pbft_kv_put(op, sizeof(op), "k", 1, value, sizeof(value));
	struct pbft_open_client *c;
	u32 result_len, *done = arg;
	void *result;

	for (u64 now; (now = now_ns()) < until;) {
		const int rc = pbft_open_client_new(&c, cluster, NULL);

		if (rc)
			errx(1, "%s", pbft_open_client_explain(NULL, rc));
		*done += !pbft_open_client_call(c, op, len, until - now, &status, &result, &result_len);
		free(result);
		pbft_open_client_free(c);
	}
	return NULL;
}

int main(int argc, char **argv)
{
	const int clients = argc == 4 ? atoi(argv[2]) : 0, seconds = argc == 4 ? atoi(argv[3]) : 0;
	u32 done[CLIENTS_MAX] = { 0 }, all = 0;
	pthread_t threads[CLIENTS_MAX];
	char why[512];

	if (clients < 1 || clients > CLIENTS_MAX || seconds < 1)
		errx(2, "usage: open-flood CLUSTERFILE CLIENTS SECONDS, with at most %d clients", CLIENTS_MAX);
	if (pbft_cluster_open(&cluster, argv[1], why, sizeof(why)))
		errx(1, "%s", why);
	until = now_ns() + seconds * NSEC_PER_SEC;
	for (int i = 0; i < clients; i++)
		if (pthread_create(&threads[i], NULL, flood, &done[i]))
			errx(1, "cannot start client %d", i);
	for (int i = 0; i < clients; i++) {
		pthread_join(threads[i], NULL);
		all += done[i];
	}
	printf("%u\n", all);
	pbft_cluster_close(cluster);
	return 0;
}
