// SPDX-License-Identifier: GPL-2.0
/*
 * A client of the service mvcc. It creates two keys in one transaction, unless the first exists, and
 * then prints the changes below config/ until config/stop is written.
 *
 *	cc -o watch watch.c $(pkg-config --cflags --libs libpbft)
 *	./watch cluster.conf client.key
 */
#include <err.h>
#include <inttypes.h>
#include <pbft/key.h>
#include <pbft/mvcc.h>
#include <stdio.h>

#define TIMEOUT	(30 * UINT64_C(1000000000))

static void check(int error)
{
	if (error)
		errx(1, "%s", pbft_mvcc_strerror(error));
}

static struct pbft_client *open_client(const char *cluster_path, const char *key_path)
{
	uint8_t key[32], public_key[32];
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	char why[512];
	uint32_t id;

	if (pbft_cluster_open(&cluster, cluster_path, why, sizeof(why)) ||
	    pbft_key_load(key_path, false, key, why, sizeof(why)))
		errx(1, "%s", why);
	check(pbft_key_public(public_key, key));
	check(pbft_cluster_client_id(cluster, public_key, &id));
	check(pbft_client_open(&client, cluster, id, key));
	return client;
}

static int64_t create_defaults(struct pbft_mvcc *mvcc)
{
	const struct pbft_slice host = pbft_slice_of("config/host"), port = pbft_slice_of("config/port");
	const struct pbft_mvcc_compare absent = { .field = PBFT_MVCC_VERSION, .key = host };
	const struct pbft_mvcc_request puts[] = {
		{ .type = PBFT_MVCC_PUT, .key = host, .value = pbft_slice_of("localhost") },
		{ .type = PBFT_MVCC_PUT, .key = port, .value = pbft_slice_of("5432") },
	};
	const struct pbft_mvcc_request txn = {
		.type = PBFT_MVCC_TXN, .compares = &absent, .n_compares = 1,
		.success = puts, .n_success = 2,
	};
	struct pbft_mvcc_response *response;
	int64_t revision;

	check(pbft_mvcc_call(mvcc, &txn, TIMEOUT, &response));
	revision = response->revision;
	pbft_mvcc_response_free(response);
	return revision;
}

static void print_changes(void *stop, int error, const struct pbft_mvcc_update *update)
{
	check(error);
	for (size_t i = 0; i < update->n_events; i++) {
		const struct pbft_mvcc_kv *kv = &update->events[i].kv;

		printf("%" PRId64 " %s %s\n", kv->mod_revision, kv->version ? "put" : "delete",
		       (const char *)kv->key.data);
		*(bool *)stop |= !strcmp(kv->key.data, "config/stop");
	}
	fflush(stdout);
}

int main(int argc, char **argv)
{
	uint8_t buf[PBFT_MVCC_KEY_MAX + 1];
	struct pbft_mvcc_watch *watch;
	struct pbft_slice key, end;
	struct pbft_mvcc *mvcc;
	bool stop = false;

	if (argc != 3)
		errx(2, "usage: watch CLUSTER-FILE KEY-FILE");
	check(pbft_mvcc_open(&mvcc, open_client(argv[1], argv[2])));
	pbft_mvcc_prefix(pbft_slice_of("config/"), &key, &end, buf);
	check(pbft_mvcc_watch_open(&watch, mvcc, key, end, create_defaults(mvcc), 0, print_changes,
				   &stop));
	while (!stop)
		pbft_mvcc_poll(mvcc, UINT64_MAX);
	pbft_mvcc_watch_close(watch);
	pbft_mvcc_close(mvcc);
	return 0;
}
