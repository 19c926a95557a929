// SPDX-License-Identifier: GPL-2.0
/*
 * put-get CLUSTERFILE ID KEYFILE VALUE: store a value under the key "hello" and read it back.
 * cc put-get.c $(pkg-config --cflags --libs libpbft) -o put-get
 */
#include <err.h>
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char op[PBFT_OP_MAX];

/* Submit @len bytes of op[], and wait up to 30 seconds. The caller frees the result. */
static void *ask(struct pbft_client *client, int len, uint32_t *result_len)
{
	void *result;
	uint8_t status;

	if (len < 0)
		errx(2, "the value is too long");
	len = pbft_client_call(client, op, len, 30000000000, &status, &result, result_len);
	if (len)
		errx(1, "%s", pbft_client_explain(client, len));
	if (status != PBFT_DONE)
		errx(1, "%s", pbft_kv_refusal(result, *result_len));
	return result;
}

int main(int argc, char **argv)
{
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	struct pbft_kv_reader reader;
	uint8_t private_key[32], code;
	const uint8_t *value;
	char why[512];
	uint32_t len;
	void *result;

	if (argc != 5)
		errx(2, "usage: put-get CLUSTERFILE ID KEYFILE VALUE");
	if (pbft_cluster_open(&cluster, argv[1], why, sizeof(why)) ||
	    pbft_key_load(argv[3], false, private_key, why, sizeof(why)))
		errx(2, "%s", why);
	if (pbft_client_open(&client, cluster, atoi(argv[2]), private_key))
		errx(2, "%s is not the key of client %s", argv[3], argv[2]);
	free(ask(client, pbft_kv_put(op, sizeof(op), "hello", 5, argv[4], strlen(argv[4])), &len));
	result = ask(client, pbft_kv_get(op, sizeof(op), "hello", 5), &len);
	pbft_kv_read_init(&reader, result, len);
	if (!pbft_kv_read_u8(&reader, &code) && !pbft_kv_read_string(&reader, &value, &len))
		printf("%.*s\n", (int)len, value);
	free(result);
	pbft_client_close(client);
	pbft_cluster_close(cluster);
	return 0;
}
