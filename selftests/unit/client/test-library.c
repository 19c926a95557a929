// SPDX-License-Identifier: GPL-2.0
/*
 * libpbft as an external program uses it, with only the public headers. Every exported function
 * must reject invalid arguments with -EINVAL.
 */
#include <errno.h>
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <stdlib.h>
#include <string.h>

#include "../tap.h"

static uint8_t private_key[32], public_key[32];
static struct pbft_cluster *cluster;

static void test_key(void)
{
	char text[PBFT_KEY_TEXT_LEN + 1] = "", err[8] = "old";
	uint8_t key[32];

	ok(!pbft_key_generate(private_key) && !pbft_key_public(public_key, private_key),
	   "the library generates a key pair");
	pbft_key_to_text(text, public_key);
	ok(strlen(text) == PBFT_KEY_TEXT_LEN && pbft_key_from_text(key, text) &&
	   !memcmp(key, public_key, 32), "a key survives conversion to text and back");
	ok(pbft_key_generate(NULL) == -EINVAL && pbft_key_public(NULL, private_key) == -EINVAL &&
	   pbft_key_public(key, NULL) == -EINVAL, "key generation and derivation reject NULL");
	pbft_key_to_text(NULL, key);
	pbft_key_to_text(text, NULL);
	ok(!pbft_key_from_text(NULL, text) && !pbft_key_from_text(key, NULL),
	   "the conversions between key and text tolerate NULL");
	ok(pbft_key_load(NULL, false, key, err, sizeof(err)) == -EINVAL &&
	   pbft_key_load("/", false, NULL, err, sizeof(err)) == -EINVAL &&
	   pbft_key_read(0, NULL, false, key, err, sizeof(err)) == -EINVAL,
	   "loading or reading a key file rejects NULL arguments");
	ok(pbft_key_load("/nonexistent", false, key, NULL, 9) == -ENOENT &&
	   pbft_key_load("/nonexistent", false, key, err, 0) == -ENOENT && !strcmp(err, "old"),
	   "pbft_key_load() works without a buffer for the error message");
	ok(pbft_key_read(-1, "name", false, key, NULL, 0) == -EBADF,
	   "pbft_key_read() rejects an invalid descriptor");
}

/* Generate a cluster file with four replicas and client 100, whose key is private_key above. */
static void cluster_text(char *text, size_t size)
{
	uint8_t secret[32], public[32];
	char key[PBFT_KEY_TEXT_LEN + 1];
	int i, len = snprintf(text, size, "[Cluster]\nId = 1\n");

	for (i = 0; i < 4; i++) {
		if (pbft_key_generate(secret) || pbft_key_public(public, secret))
			abort();
		pbft_key_to_text(key, public);
		len += snprintf(text + len, size - len,
				"[Replica]\nId = %d\nPublicKey = %s\nEndpoint = 127.0.0.1:%d\n",
				i, key, i + 1);
	}
	pbft_key_to_text(key, public_key);
	snprintf(text + len, size - len, "[Client]\nId = 100\nPublicKey = %s\n", key);
}

static void test_cluster(void)
{
	struct pbft_cluster *none = NULL;
	char text[2048], err[256] = "";
	uint8_t nobody[32] = { 0 };
	uint32_t id = 0;

	cluster_text(text, sizeof(text));
	ok(!pbft_cluster_open_text(&cluster, "memory", text, err, sizeof(err)),
	   "a cluster file is parsed from memory");
	ok(pbft_cluster_replicas(cluster) == 4 && pbft_cluster_faults(cluster) == 1,
	   "the cluster reports its number of replicas and of tolerated faults");
	ok(!pbft_cluster_client_id(cluster, public_key, &id) && id == 100,
	   "a client's id is found by its public key");
	ok(pbft_cluster_client_id(cluster, nobody, &id) == -ENOENT,
	   "looking up an unknown public key returns ENOENT");
	ok(!pbft_cluster_hides(cluster, private_key, NULL, 9) &&
	   pbft_cluster_hides(cluster, public_key, err, sizeof(err)) == -EKEYREJECTED &&
	   strstr(err, "client 100"),
	   "pbft_cluster_hides() fails only for a key that appears in the cluster file");
	ok(pbft_cluster_open_text(&none, "memory", "[Nonsense]", err, sizeof(err)) == -EINVAL &&
	   !none && strstr(err, "memory:1"),
	   "an invalid cluster file is rejected with its name and line");
	ok(pbft_cluster_open(&none, "/nonexistent", NULL, 9) == -ENOENT && !none,
	   "opening a missing cluster file returns ENOENT");
	ok(pbft_cluster_open(NULL, "/", err, 9) == -EINVAL &&
	   pbft_cluster_open(&none, NULL, err, 9) == -EINVAL &&
	   pbft_cluster_open_text(NULL, "", "", err, 9) == -EINVAL &&
	   pbft_cluster_open_text(&none, NULL, "", err, 9) == -EINVAL &&
	   pbft_cluster_open_text(&none, "", NULL, err, 9) == -EINVAL,
	   "opening a cluster file rejects NULL arguments");
	ok(pbft_cluster_client_id(NULL, public_key, &id) == -EINVAL &&
	   pbft_cluster_client_id(cluster, NULL, &id) == -EINVAL &&
	   pbft_cluster_client_id(cluster, public_key, NULL) == -EINVAL &&
	   pbft_cluster_hides(NULL, public_key, err, 9) == -EINVAL &&
	   pbft_cluster_hides(cluster, NULL, err, 9) == -EINVAL &&
	   !pbft_cluster_replicas(NULL) && !pbft_cluster_faults(NULL),
	   "the cluster accessors handle NULL arguments");
	pbft_cluster_close(NULL);
}

static void done(void *arg, int err, uint8_t status, const void *result, uint32_t len)
{
	*(int *)arg = err;
}

static void test_open(void)
{
	struct pbft_transport *transport;
	struct pbft_client *client;

	ok(pbft_client_open(NULL, cluster, 100, private_key) == -EINVAL &&
	   pbft_client_open(&client, NULL, 100, private_key) == -EINVAL &&
	   pbft_client_open(&client, cluster, 100, NULL) == -EINVAL,
	   "pbft_client_open() rejects NULL arguments");
	ok(pbft_transport_open(NULL, cluster, 0) == -EINVAL &&
	   pbft_transport_open(&transport, NULL, 0) == -EINVAL,
	   "pbft_transport_open() rejects NULL arguments");
	ok(pbft_transport_open(&transport, cluster, 1u << 31) == -EINVAL &&
	   pbft_transport_open(&transport, cluster, 2) == -EINVAL,
	   "pbft_transport_open() rejects unknown flags");
	ok(pbft_client_open_on(&client, NULL, 100, private_key) == -EINVAL,
	   "pbft_client_open_on() rejects a NULL transport");
	ok(pbft_transport_fd(NULL) == -EINVAL && pbft_transport_poll(NULL, 0) == -EINVAL &&
	   pbft_transport_deadline(NULL) == UINT64_MAX &&
	   pbft_transport_get_stats(NULL, NULL, 0) == -EINVAL,
	   "the transport functions handle a NULL transport");
	pbft_transport_close(NULL);
	pbft_client_close(NULL);
}

static void test_client(void)
{
	struct pbft_client_stats stats;
	struct pbft_client *client;
	int err = 1;
	void *result;
	uint8_t status;
	uint32_t len;

	ok(!pbft_client_open(&client, cluster, 100, private_key),
	   "a client opens with valid arguments");
	ok(pbft_client_submit(NULL, "x", 1, 0, done, &err) == -EINVAL &&
	   pbft_client_submit(client, NULL, 1, 0, done, &err) == -EINVAL &&
	   pbft_client_submit(client, "x", 1, 0, NULL, &err) == -EINVAL &&
	   pbft_client_read(NULL, "x", 1, 0, done, &err) == -EINVAL &&
	   pbft_client_read(client, NULL, 1, 0, done, &err) == -EINVAL &&
	   pbft_client_read(client, "x", 1, 0, NULL, &err) == -EINVAL,
	   "submit and read reject NULL arguments");
	ok(pbft_client_submit(client, "x", UINT32_MAX, 0, done, &err) == -EMSGSIZE &&
	   pbft_client_read(client, "x", UINT32_MAX, 0, done, &err) == -EMSGSIZE,
	   "submit and read reject an operation that is too large");
	ok(pbft_client_call(client, "x", 1, 1, NULL, &result, &len) == -EINVAL &&
	   pbft_client_call(client, "x", 1, 1, &status, NULL, &len) == -EINVAL &&
	   pbft_client_call(client, "x", 1, 1, &status, &result, NULL) == -EINVAL &&
	   pbft_client_call_read(NULL, "x", 1, 1, &status, &result, &len) == -EINVAL,
	   "the blocking calls reject NULL arguments");
	ok(pbft_client_fd(NULL) == -EINVAL && pbft_client_poll(NULL, 0) == -EINVAL &&
	   pbft_client_deadline(NULL) == UINT64_MAX && !pbft_client_outstanding(NULL) &&
	   !pbft_client_silent(NULL), "the client functions handle a NULL client");
	ok(!strcmp(pbft_client_explain(NULL, -ETIMEDOUT), pbft_client_strerror(-ETIMEDOUT)),
	   "pbft_client_explain() returns the generic text for a NULL client");
	ok(!pbft_client_submit(client, "x", 1, UINT64_MAX, done, &err) &&
	   !pbft_client_poll(client, 0) && pbft_client_outstanding(client) == 1,
	   "the client works after invalid calls, and the largest timeout does not overflow");
	memset(&stats, 0xff, sizeof(stats));
	ok(pbft_client_get_stats(NULL, &stats, sizeof(stats)) == -EINVAL &&
	   pbft_client_get_stats(client, NULL, sizeof(stats)) == -EINVAL &&
	   !pbft_client_get_stats(client, &stats, sizeof(stats.submitted)) &&
	   stats.submitted == 1 && stats.completed == UINT64_MAX,
	   "pbft_client_get_stats() rejects NULL and fills only the size that it is given");
	pbft_client_close(client);
	ok(err == -ECANCELED, "closing the client cancels its outstanding operation");
}

static void test_kv(void)
{
	static char op[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX + 1];
	const uint8_t *s;
	struct pbft_kv_reader r;
	uint32_t len;
	uint8_t code;

	ok(pbft_kv_put(op, sizeof(op), "key", 3, value, PBFT_KV_VALUE_MAX) > 0 &&
	   pbft_kv_put(op, sizeof(op), "key", 3, value, PBFT_KV_VALUE_MAX + 1) == -EINVAL,
	   "an operation has room for the longest value");
	ok(pbft_kv_put(NULL, 9, "key", 3, "", 0) == -EINVAL &&
	   pbft_kv_put(op, 99, NULL, 3, "", 0) == -EINVAL &&
	   pbft_kv_put(op, 99, "key", 3, NULL, 1) == -EINVAL &&
	   pbft_kv_get(NULL, 9, "key", 3) == -EINVAL && pbft_kv_get(op, 99, NULL, 3) == -EINVAL &&
	   pbft_kv_delete(op, 99, NULL, 3) == -EINVAL &&
	   pbft_kv_cas(op, 99, "key", 3, NULL, 1, true, "", 0) == -EINVAL &&
	   pbft_kv_list(op, 99, NULL, 1, NULL, 0, 1) == -EINVAL &&
	   pbft_kv_list(op, 99, NULL, 0, NULL, 1, 1) == -EINVAL &&
	   pbft_kv_echo(NULL, 9, 0, 0) == -EINVAL, "the key-value encoders reject NULL arguments");
	pbft_kv_read_init(&r, NULL, 0);
	ok(pbft_kv_read_u8(&r, &code) == -EBADMSG && pbft_kv_read_u32(&r, &len) == -EBADMSG &&
	   pbft_kv_read_string(&r, &s, &len) == -EBADMSG && pbft_kv_read_end(&r),
	   "reading a field of an empty result returns EBADMSG");
	ok(pbft_kv_read_u8(NULL, &code) == -EINVAL && pbft_kv_read_u8(&r, NULL) == -EINVAL &&
	   pbft_kv_read_u32(NULL, &len) == -EINVAL && pbft_kv_read_string(NULL, &s, &len) == -EINVAL &&
	   pbft_kv_read_string(&r, NULL, &len) == -EINVAL,
	   "the result reader rejects NULL arguments");
	ok(*pbft_kv_refusal(NULL, 2), "pbft_kv_refusal() returns a text for a NULL result");
}

int main(void)
{
	test_key();
	test_cluster();
	test_open();
	test_client();
	test_kv();
	pbft_cluster_close(cluster);
	return done_testing();
}
