/* SPDX-License-Identifier: GPL-2.0 */
/* Generates a cluster on loopback for tests: its keys, free ports and cluster file. */
#ifndef PBFT_TEST_REPLICAS_H
#define PBFT_TEST_REPLICAS_H

#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "lib/crypto/crypto.h"

#define TEST_CLIENT	100u
#define TEST_CLIENTS	4u
#define TEST_N_MAX	31u

struct test_cluster {
	u32 n;
	u8 keys[TEST_N_MAX][32];
	u8 client_keys[TEST_CLIENTS][32];
	struct pbft_cluster cluster;
	char text[32 * 1024];
};

/* @options holds more lines for [Cluster]. On failure, print a diagnostic and return false. */
bool test_cluster_make(struct test_cluster *tc, u32 n, const char *options);

#endif /* PBFT_TEST_REPLICAS_H */
