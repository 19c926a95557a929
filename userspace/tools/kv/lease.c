// SPDX-License-Identifier: GPL-2.0
/* pbft-kv lease: grants, renews, revokes and shows leases. Ids are hex, as in etcdctl. */
#include "mvcc.h"

#define ID	"%016llx"

const char *parse_ttl(void *seconds, const char *text)
{
	u64 ns = 0;
	const char *expected = parse_value(&ns, text, SECONDS(1, TIME_LIMIT));

	*(s64 *)seconds = DIV_ROUND_UP(ns, NSEC_PER_SEC);
	return expected;
}

static void print_lease(const struct pbft_mvcc_response *res)
{
	struct json_object *o, *keys;
	char id[17];

	snprintf(id, sizeof(id), ID, (unsigned long long)res->lease);
	if (!wants_json && res->type == PBFT_MVCC_GRANT) {
		puts(id);
	} else if (!wants_json) {
		printf("%s: %lld of %lld s remain\n", id, (long long)res->ttl,
		       (long long)res->granted_ttl);
		for (size_t i = 0; i < res->n_kvs; i++) {
			print_field(res->kvs[i].key);
			putchar('\n');
		}
	} else {
		o = json_object_new_object();
		put_string(o, "lease", id);
		put_u64(o, "ttl", res->ttl);
		put_u64(o, "granted_ttl", res->granted_ttl);
		keys = json_object_new_array();
		for (size_t i = 0; i < res->n_kvs; i++) {
			struct json_object *key = json_object_new_object();

			put_bytes(key, "key", res->kvs[i].key.data, res->kvs[i].key.len);
			json_object_array_add(keys, key);
		}
		put_json(o, "keys", keys);
		print_json_line(o);
	}
}

static void renewed(void *arg, int err, u64 until)
{
	*(int *)arg = err;
}

/*
 * Keep renewing @lease. The caller has already renewed it once, within --timeout. These later
 * renewals have no timeout, so that they continue after an outage of the cluster.
 */
static int keep_alive(struct tool *t, s64 lease)
{
	struct pbft_mvcc_keepalive *k = NULL;
	int ended = 0, err = pbft_mvcc_keepalive_open(&k, t->mvcc, lease, renewed, &ended);

	while (!err && !ended)
		err = min(pbft_mvcc_poll(t->mvcc, U64_MAX), 0);
	pbft_mvcc_keepalive_close(k);
	return mvcc_exit_status(t, err ?: ended);
}

static const struct {
	const char *name;
	enum pbft_mvcc_type type;
} verbs[] = {
	{ "grant", PBFT_MVCC_GRANT }, { "renew", PBFT_MVCC_RENEW }, { "keep-alive", PBFT_MVCC_RENEW },
	{ "revoke", PBFT_MVCC_REVOKE }, { "show", PBFT_MVCC_LEASE }, { "list", PBFT_MVCC_LEASES },
};

static bool parse_request(int argc, char **argv, struct pbft_mvcc_request *rq)
{
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
		if (!strcmp(argv[0], verbs[i].name))
			rq->type = verbs[i].type;
	if (!strcmp(argv[0], "timetolive")) {
		report_error("timetolive is a verb of etcdctl: use \"lease show ID\"");
		return false;
	}
	if (!rq->type || (argc == 1) != (rq->type == PBFT_MVCC_LEASES)) {
		report_error("usage: pbft-kv ... lease grant TTL | renew ID | keep-alive ID | revoke ID | show ID | list");
		return false;
	}
	rq->flags = rq->type == PBFT_MVCC_LEASE ? PBFT_MVCC_KEYS_ONLY : 0;
	if (rq->type == PBFT_MVCC_GRANT)
		return take_argument("the TTL", argv[1], parse_ttl, &rq->ttl);
	return argc == 1 || take_argument("the lease", argv[1], parse_lease, &rq->lease);
}

int cmd_lease(struct tool *t, int argc, char **argv)
{
	struct pbft_mvcc_request rq = { 0 };
	struct pbft_mvcc_response *res;
	int ret;

	if (!parse_request(argc, argv, &rq))
		return EXIT_USAGE;
	ret = mvcc_request(t, &rq, &res) ?:
	      mvcc_exit_status(t, res->ttl < 0 ? PBFT_MVCC_LEASE_NOT_FOUND : 0);
	if (!ret && (rq.type == PBFT_MVCC_GRANT || rq.type == PBFT_MVCC_LEASE))
		print_lease(res);
	for (size_t i = 0; !ret && i < res->n_leases; i++) {
		char id[17];

		snprintf(id, sizeof(id), ID, (unsigned long long)res->leases[i]);
		if (wants_json)
			print_json_string("lease", id);
		else
			puts(id);
	}
	pbft_mvcc_response_free(res);
	return ret ?: strcmp(argv[0], "keep-alive") ? EXIT_DONE : keep_alive(t, rq.lease);
}
