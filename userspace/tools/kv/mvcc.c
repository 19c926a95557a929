// SPDX-License-Identifier: GPL-2.0
/* The commands on keys and ranges of the service mvcc, and helpers for its other commands. */
#include <stdlib.h>

#include "lib/cli/output.h"
#include "lib/util/escape.h"
#include "lib/util/hex.h"
#include "mvcc.h"

#define PAGE_KEYS	16384

const char *mvcc_error_text(struct tool *t, int err)
{
	return err == -ETIMEDOUT ? pbft_client_explain(t->client, err) : pbft_mvcc_explain(t->mvcc, err);
}

int mvcc_status_of(int err)
{
	switch (err) {
	case 0:
		return EXIT_DONE;
	case -EBUSY:
	case PBFT_MVCC_KEY_NOT_FOUND:
	case PBFT_MVCC_COMPACTED:
	case PBFT_MVCC_FUTURE_REVISION:
	case PBFT_MVCC_LEASE_NOT_FOUND:
	case PBFT_MVCC_LEASE_EXISTS:
		return EXIT_NO;
	case PBFT_MVCC_DENIED:
	case PBFT_MVCC_NO_SPACE:
	case PBFT_MVCC_OTHER_SERVICE:
		return EXIT_CLUSTER;
	default:
		return err > 0 ? EXIT_USAGE : EXIT_CLUSTER;
	}
}

int mvcc_exit_status(struct tool *t, int err)
{
	if (err)
		report_error("%s", mvcc_error_text(t, err));
	return mvcc_status_of(err);
}

int mvcc_request(struct tool *t, const struct pbft_mvcc_request *rq, struct pbft_mvcc_response **res)
{
	const bool shown = waiting(t);
	const int err = pbft_mvcc_call(t->mvcc, rq, t->timeout, res);

	waited(shown);
	return mvcc_exit_status(t, err);
}

bool may_run_mvcc(struct tool *t)
{
	const struct pbft_mvcc_request status = { .type = PBFT_MVCC_STATUS };
	const bool shown = waiting(t);
	const int err = t->mvcc ? pbft_mvcc_call(t->mvcc, &status, t->timeout, NULL) :
				  PBFT_MVCC_OTHER_SERVICE;

	waited(shown);
	return err <= 0;
}

/* ---- arguments and output ------------------------------------------------------------- */

bool take_range(const struct tool *t, int argc, char **argv, struct pbft_mvcc_request *rq,
		u8 buf[PBFT_MVCC_LONG_KEY_MAX + 1])
{
	if (t->prefix && argc > 1) {
		report_error("--prefix and the end of a range exclude each other");
		return false;
	}
	rq->key = pbft_slice_of(argv[0]);
	if (t->prefix)
		pbft_mvcc_long_prefix(rq->key, &rq->key, &rq->end, buf);
	else if (argc > 1)
		rq->end = pbft_slice_of(argv[1]);
	if (!rq->key.len)
		report_error("the key is empty; to select all keys, add --prefix");
	else if (argc > 1 && argv[1][0] && strcmp(argv[0], argv[1]) > 0)
		report_error("the range ends before it begins");
	else
		return true;
	return false;
}

const char *parse_lease(void *id, const char *text)
{
	const size_t digits = strspn(text, PBFT_HEX_DIGITS);

	*(s64 *)id = strtoull(text, NULL, 16);
	if (digits && digits <= 16 && !text[digits] && *(s64 *)id)
		return NULL;
	return "an id: give the 1 to 16 hexadecimal digits that \"lease grant\" has printed";
}

const char *parse_positive(void *number, const char *text)
{
	return parse_value(number, text, NUMBER(1, S64_MAX));
}

bool take_argument(const char *what, const char *text, typeof(parse_lease) *parse, s64 *to)
{
	const char *expected = parse(to, text);

	if (expected)
		report_error("%s \"%s\" is not %s", what, text, expected);
	return !expected;
}

void print_field(struct pbft_slice s)
{
	putchar('\t');
	print_escaped(s.data, s.len, "");
}

struct json_object *kv_json(const struct pbft_mvcc_kv *kv)
{
	struct json_object *o = json_object_new_object();
	char lease[17];

	put_bytes(o, "key", kv->key.data, kv->key.len);
	put_u64(o, "mod_revision", kv->mod_revision);
	if (!kv->version)
		return o;
	put_bytes(o, "value", kv->value.data, kv->value.len);
	put_u64(o, "create_revision", kv->create_revision);
	put_u64(o, "version", kv->version);
	snprintf(lease, sizeof(lease), "%016llx", (unsigned long long)kv->lease);
	if (kv->lease)
		put_string(o, "lease", lease);
	return o;
}

void print_kv(const struct pbft_mvcc_kv *kv)
{
	if (wants_json) {
		print_json_line(kv_json(kv));
		return;
	}
	printf("%lld", (long long)kv->mod_revision);
	print_field(kv->key);
	print_field(kv->value);
	putchar('\n');
}

/* ---- single keys ------------------------------------------------------------------------ */

int mvcc_put(struct tool *t, struct pbft_slice key, struct pbft_slice value)
{
	const struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_PUT, .key = key, .value = value, .lease = t->lease,
	};

	return mvcc_request(t, &rq, NULL);
}

static int found(bool any)
{
	if (!any)
		report_error("no such key");
	return any ? EXIT_DONE : EXIT_NO;
}

int mvcc_get(struct tool *t, const char *key)
{
	const struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_RANGE, .key = pbft_slice_of(key), .revision = t->revision,
	};
	struct pbft_mvcc_response *res;
	const int ret = mvcc_request(t, &rq, &res) ?: found(res->n_kvs);

	if (!ret)
		print_value(t, "value", res->kvs->value.data, res->kvs->value.len);
	pbft_mvcc_response_free(res);
	return ret;
}

int report_conflict(const struct pbft_slice *value)
{
	if (value)
		report_error("conflict: the value is \"%s\"", pbft_escaped(value->data, value->len));
	else
		report_error("conflict: there is no such key");
	return EXIT_NO;
}

int mvcc_cas(struct tool *t, const char *key, const char *old, const char *value)
{
	const struct pbft_slice k = pbft_slice_of(key);
	const struct pbft_mvcc_compare expected = {
		.field = old ? PBFT_MVCC_VALUE : PBFT_MVCC_VERSION, .key = k,
		.value = pbft_slice_of(old ?: ""),
	};
	const struct pbft_mvcc_request put = { PBFT_MVCC_PUT, .key = k, .value = pbft_slice_of(value) };
	const struct pbft_mvcc_request get = { PBFT_MVCC_RANGE, .key = k };
	const struct pbft_mvcc_request txn = {
		.type = PBFT_MVCC_TXN, .compares = &expected, .n_compares = 1,
		.success = &put, .n_success = 1, .failure = &get, .n_failure = 1,
	};
	struct pbft_mvcc_response *res;
	int ret = mvcc_request(t, &txn, &res);

	if (!ret && !res->succeeded) {
		const struct pbft_mvcc_response *found = res->responses;

		ret = report_conflict(found->n_kvs ? &found->kvs->value : NULL);
	}
	pbft_mvcc_response_free(res);
	return ret;
}

int mvcc_del(struct tool *t, char *key)
{
	struct pbft_mvcc_request rq = { .type = PBFT_MVCC_DELETE };
	struct pbft_mvcc_response *res;
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];
	int ret;

	if (!take_range(t, 1, &key, &rq, end))
		return EXIT_USAGE;
	ret = mvcc_request(t, &rq, &res) ?: found(res->count);
	pbft_mvcc_response_free(res);
	return ret;
}

/* ---- ranges ------------------------------------------------------------------------------- */

/* Call @fn for each key in the range of @rq. The keys are read in pages, all at one revision. */
static int visit_range(struct tool *t, struct pbft_mvcc_request rq,
		       void (*fn)(void *arg, const struct pbft_mvcc_kv *kv), void *arg)
{
	struct pbft_mvcc_response *res = NULL, *previous;
	int ret;

	rq.flags |= PBFT_MVCC_NO_COUNT | PBFT_MVCC_PAGED;
	rq.limit = PAGE_KEYS;
	do {
		previous = res;
		ret = mvcc_request(t, &rq, &res);
		pbft_mvcc_response_free(previous);
		if (ret)
			return ret;
		for (size_t i = 0; i < res->n_kvs; i++) {
			fn(arg, &res->kvs[i]);
			/*
			 * Continue at the next possible key, which is this one with a zero byte
			 * appended. The key in the response is NUL-terminated, so just count that
			 * byte too.
			 */
			rq.key = (struct pbft_slice){ res->kvs[i].key.data, res->kvs[i].key.len + 1 };
		}
		rq.revision = rq.revision ?: res->revision;
	} while (res->more && pbft_output_ok());
	pbft_mvcc_response_free(res);
	return EXIT_DONE;
}

static void print_key(void *arg, const struct pbft_mvcc_kv *kv)
{
	print_kv(kv);
}

int cmd_range(struct tool *t, int argc, char **argv)
{
	struct pbft_mvcc_request rq = { .type = PBFT_MVCC_RANGE, .revision = t->revision };
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];

	return take_range(t, argc, argv, &rq, end) ? visit_range(t, rq, print_key, NULL) : EXIT_USAGE;
}

static void dump_key(void *dump, const struct pbft_mvcc_kv *kv)
{
	dump_record(dump, kv->key.data, kv->key.len, NULL, 0);
}

static void dump_pair(void *dump, const struct pbft_mvcc_kv *kv)
{
	if (kv->lease)
		dump_incomplete(dump, kv->key.data, kv->key.len, DUMP_MVCC_LEASE);
	dump_record(dump, kv->key.data, kv->key.len, kv->value.data, kv->value.len);
}

int mvcc_dump(struct tool *t, struct dump *dump, const char *prefix, bool values)
{
	struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_RANGE, .flags = values ? 0 : PBFT_MVCC_KEYS_ONLY,
	};
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];

	pbft_mvcc_long_prefix(pbft_slice_of(prefix), &rq.key, &rq.end, end);
	return visit_range(t, rq, values ? dump_pair : dump_key, dump);
}

/* ---- the commands revision and compact ----------------------------------------------------- */

int cmd_revision(struct tool *t, int argc, char **argv)
{
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_STATUS };
	struct pbft_mvcc_response *res;
	const int ret = mvcc_request(t, &rq, &res);

	if (!ret && wants_json) {
		struct json_object *o = json_object_new_object();

		put_s64(o, "revision", res->revision);
		put_s64(o, "compacted", res->compacted);
		put_s64(o, "bytes", res->bytes);
		print_json_line(o);
	} else if (!ret) {
		printf("%lld\n", (long long)res->revision);
	}
	pbft_mvcc_response_free(res);
	return ret;
}

int cmd_compact(struct tool *t, int argc, char **argv)
{
	struct pbft_mvcc_request rq = { .type = PBFT_MVCC_COMPACT };

	return take_argument("the revision", argv[0], parse_positive, &rq.revision) ?
	       mvcc_request(t, &rq, NULL) : EXIT_USAGE;
}
