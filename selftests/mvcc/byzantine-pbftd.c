// SPDX-License-Identifier: GPL-2.0
/*
 * A Byzantine pbftd for tests of the service mvcc. It votes and executes correctly, so that its
 * state digest is right, but it gives clients plausible wrong answers, and tries to make leases
 * expire early by voting for a lease clock that is far ahead.
 *
 * The environment variable BYZANTINE is a comma-separated list of the behaviours below, of which
 * each answer gets one at random; the default is all of them. FORGE=OLD:NEW also replaces the text
 * OLD in every result with NEW, which must have the same length. The behaviour also decides how the
 * results of VALUES, WATCH and MANY are wrong. With BYZANTINE=text, that replacement is the only lie.
 *
 * LIE_TO=ID restricts the lies to one client, and LIE_ABOUT=OPCODE to one kind of operation.
 *
 * Its signatures of the ledger are wrong. A client that asks for a snapshot gets what SNAPSHOT says:
 * "stalled", "endless", or the file of that name. The default is the true one with a changed byte.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "apply/waiters.h"
#include "core/base/packed.h"
#include "core/base/subclient.h"
#include "lib/util/file.h"
#include "pbftd/membership/notary.h"
#include "pbftd/votes/ticker.h"
#include "services/mvcc/mvcc.h"
#include "snapshot/format.h"

enum behaviour { FORGE, DROP, SWAP, SKIP, COMPACTED, EAGER, SILENT, BEHAVIOURS };

static const char *const names[] = {
	[FORGE] = "forge",		/* a value or a revision is wrong */
	[DROP] = "drop",		/* omit the first event of a watch's answer */
	[SWAP] = "swap",		/* move the first event of a watch's answer to its end */
	[SKIP] = "skip",		/* claim that the answer covers later revisions too */
	[COMPACTED] = "compacted",	/* claim that the requested events have been compacted */
	[EAGER] = "eager",		/* answer a long poll at once with "nothing new" */
	[SILENT] = "silent",		/* never answer a long poll */
};

/* Bytes before the first event of a watch's answer: the fields magic, code, position and more. */
#define EVENTS_HEAD	15

static bool withhold;

static enum behaviour choose(void)
{
	const char *list = getenv("BYZANTINE");
	static unsigned int seed;
	enum behaviour chosen[BEHAVIOURS];
	u32 count = 0;

	if (!seed) {
		seed = atoi(getenv("SEED") ?: "0") ?: getpid();
		fprintf(stderr, "pbftd: this daemon is Byzantine, with SEED=%u\n", seed);
	}
	for (u32 i = 0; i < BEHAVIOURS; i++)
		if (!list || strstr(list, names[i]))
			chosen[count++] = i;
	return count ? chosen[rand_r(&seed) % count] : FORGE;
}

/* Advance @r past one encoded version of a key (key, metadata, value), and return the value. */
static struct pbft_slice skip_version(struct mvcc_reader *r)
{
	mvcc_get_string(r);
	mvcc_get_bytes(r, MVCC_VERSION_SIZE - 8);
	return mvcc_get_string(r);
}

static bool forge_value(struct pbft_slice value)
{
	if (value.len)
		((u8 *)value.data)[value.len - 1] ^= 1;
	return value.len;
}

static void replace_text(u8 *result, u32 len)
{
	const char *old = getenv("FORGE"), *colon = old ? strchr(old, ':') : NULL;
	const size_t size = colon ? colon - old : 0;

	for (u8 *at = result; size && strlen(colon + 1) == size &&
			      (at = memmem(at, result + len - at, old, size)); at += size)
		memcpy(at, colon + 1, size);
}

static void falsify_events(const u8 *op, u8 *result, u32 *len, enum behaviour b)
{
	struct mvcc_reader r = { result + EVENTS_HEAD, *len - EVENTS_HEAD, false };
	struct pbft_kv_writer w = { result, PBFT_OP_MAX, 0 };
	const u64 end = mvcc_get(&(struct mvcc_reader){ result + 2, 8, false }, 8);
	const struct pbft_slice value = skip_version(&r);
	u8 first[PBFT_OP_MAX];
	size_t size;

	if (mvcc_get(&r, 1))
		skip_version(&r);
	size = r.bad ? 0 : r.p - result - EVENTS_HEAD;
	if (b == COMPACTED) {
		result[1] = PBFT_MVCC_COMPACTED;
		mvcc_patch(&w, 2, end + 1, 8);
		*len = 10;
	} else if (b == EAGER) {
		memcpy(result + 2, op + 3, 12);
		*len = EVENTS_HEAD;
	} else if (size && (b == DROP || (b == SWAP && r.left))) {
		memcpy(first, result + EVENTS_HEAD, size);
		memmove(result + EVENTS_HEAD, r.p, r.left);
		memcpy(result + EVENTS_HEAD + r.left, first, size);
		*len -= b == DROP ? size : 0;
	} else if (b == SKIP || !forge_value(value)) {
		mvcc_patch(&w, 2, end + 3, 8);
	}
}

/*
 * Corrupt the result of an operation other than a watch's poll. For a single RANGE request, change
 * the first value. Other results end with a number, usually the revision, so change that.
 */
static void falsify_result(const u8 *op, u32 op_len, u8 *result, u32 len)
{
	struct mvcc_reader r = { result, len, false };

	mvcc_get_bytes(&r, 2 + 5 + 12 + 9);
	if (op_len > 2 && (op[1] & ~MVCC_SPARSE) == MVCC_OP_REQUESTS && op[2] == PBFT_MVCC_RANGE &&
	    forge_value(skip_version(&r)))
		return;
	if (len >= 10)
		result[len - 8] ^= 1;
}

/* Values have no structure, so any byte may be wrong. A replica may also cut them short. */
static void falsify_values(u8 *result, u32 *len, enum behaviour b)
{
	if (b == COMPACTED) {
		result[1] = PBFT_MVCC_COMPACTED;
		*len = 2;
	} else if (b == DROP) {
		*len -= (*len - 2) / 2;
	} else {
		result[b == SWAP ? 2 + (*len - 2) / 2 : *len - 1] ^= 1;
	}
}

/*
 * Corrupt the @len bytes of a brief result, from its code on. WATCH ends with the first revision
 * that concerns the watch, so claim that it has missed nothing, or that it is too late. The others
 * get a wrong number, such as a lease's TTL.
 */
static void falsify_brief(u8 opcode, u8 *result, size_t len, enum behaviour b)
{
	struct pbft_kv_writer w = { result, len, len };

	if (len < 9)
		return;
	if (opcode != MVCC_OP_WATCH || *result)
		result[len - 8] ^= 1;
	else if (b == COMPACTED)
		*result = PBFT_MVCC_COMPACTED;
	else
		mvcc_patch(&w, len - 8, mvcc_get(&(struct mvcc_reader){ result + 1, 8, false }, 8) + 1, 8);
}

static void falsify_many(const u8 *op, u32 op_len, u8 *result, u32 len, enum behaviour b)
{
	struct mvcc_reader parts = { op + 2, op_len - 2, false }, results = { result + 2, len - 2, false };

	while (parts.left && results.left) {
		const struct pbft_slice part = mvcc_get_string(&parts), one = mvcc_get_string(&results);

		if (parts.bad || results.bad || !part.len)
			return;
		falsify_brief(*(const u8 *)part.data, (u8 *)one.data, one.len, b);
	}
}

/* Falsify the result of an operation that begins with cluster version 5, and log the first one. */
static void falsify_bulk(const u8 *op, u32 op_len, u8 *result, u32 *len, enum behaviour b)
{
	const u8 opcode = op[1] & ~MVCC_SPARSE;
	static u32 logged;

	if (opcode == MVCC_OP_VALUES)
		falsify_values(result, len, b);
	else if (opcode == MVCC_OP_WATCH)
		falsify_brief(opcode, result + 1, *len - 1, b);
	else
		falsify_many(op, op_len, result, *len, b);
	if (!(logged & 1u << opcode))
		fprintf(stderr, "pbftd: lying about %s\n", opcode == MVCC_OP_VALUES ? "VALUES" :
			opcode == MVCC_OP_WATCH ? "WATCH" : "MANY");
	logged |= 1u << opcode;
}

static bool is_selected(const char *variable, u32 value)
{
	return !getenv(variable) || strtoul(getenv(variable), NULL, 0) == value;
}

static enum behaviour falsify(u32 client, const u8 *op, u32 op_len, u8 *result, u32 *len)
{
	const enum behaviour b = choose();

	if (op_len < 2 || !*len || (!op[0] && !pbft_packed_check(op, op_len)))
		return FORGE;	/* leave the daemons' internal operations alone */
	if (!is_selected("LIE_TO", pbft_subclient_owner(client)) ||
	    !is_selected("LIE_ABOUT", op[1] & ~MVCC_SPARSE))
		return FORGE;
	replace_text(result, *len);
	if (!strcmp(getenv("BYZANTINE") ?: "", "text"))
		return FORGE;
	if (op[0] != MVCC_MAGIC) {
		result[*len - 1] ^= 1;
	} else if ((op[1] & ~MVCC_SPARSE) >= MVCC_OP_VALUES && (op[1] & ~MVCC_SPARSE) <= MVCC_OP_MANY &&
		   *len > 2) {
		falsify_bulk(op, op_len, result, len, b);
	} else if ((op[1] & ~MVCC_SPARSE) != MVCC_OP_EVENTS) {
		falsify_result(op, op_len, result, *len);
	} else if (*len >= EVENTS_HEAD) {
		falsify_events(op, result, len, b);
		return b;
	}
	return FORGE;
}

/* ---- wrappers that the linker substitutes for pbftd's functions (--wrap) ----------- */

__typeof__(pbft_apply_batch) __real_pbft_apply_batch, __wrap_pbft_apply_batch,
			     __real_pbft_apply_tentative, __wrap_pbft_apply_tentative;
__typeof__(pbft_apply_read) __real_pbft_apply_read, __wrap_pbft_apply_read;
__typeof__(pbft_waiters_add) __real_pbft_waiters_add, __wrap_pbft_waiters_add;
__typeof__(pbft_ticker_send) __real_pbft_ticker_send, __wrap_pbft_ticker_send;

static int falsify_batch(int err, const struct pbft_store_req *reqs, u32 count,
			 struct pbft_store_results *res)
{
	for (u32 i = 0; !err && i < count; i++) {
		struct pbft_store_result *r = &res->r[res->count - count + i];

		falsify(reqs[i].client, reqs[i].op, reqs[i].op_len, res->bytes.data + r->off, &r->len);
	}
	return err;
}

int __wrap_pbft_apply_batch(struct pbft_store *st, const struct pbft_log_head *head,
			    const struct pbft_store_req *reqs, u32 count,
			    struct pbft_store_results *res)
{
	return falsify_batch(__real_pbft_apply_batch(st, head, reqs, count, res), reqs, count, res);
}

int __wrap_pbft_apply_tentative(struct pbft_store *st, const struct pbft_log_head *head,
				const struct pbft_store_req *reqs, u32 count,
				struct pbft_store_results *res)
{
	return falsify_batch(__real_pbft_apply_tentative(st, head, reqs, count, res), reqs,
			     count, res);
}

int __wrap_pbft_apply_read(struct pbft_store *st, const struct pbft_read *read,
			   struct pbft_result *res, u64 *since)
{
	const int ret = __real_pbft_apply_read(st, read, res, since);
	const enum behaviour b = ret > 0 ? falsify(read->client, read->op, read->op_len, (u8 *)res->data,
						   &res->len) : FORGE;

	withhold = b == SILENT;
	if (st->apply->waiters && (b == EAGER || b == COMPACTED || b == SILENT))
		st->apply->waiters->wanted.kind = PBFT_WAIT_NONE;
	return ret;
}

bool __wrap_pbft_waiters_add(struct pbft_waiters *ws, const struct pbft_read *read,
			     const struct pbft_read_answer *ans, u64 until, u64 timeout)
{
	return withhold || __real_pbft_waiters_add(ws, read, ans, until, timeout);
}

u64 __wrap_pbft_ticker_send(struct pbft_ticker *t, u64 now)
{
	return __real_pbft_ticker_send(t, now) | PBFT_TICK_TIME_MAX;
}

__typeof__(pbft_notary_sign) __real_pbft_notary_sign, __wrap_pbft_notary_sign;
__typeof__(pbft_snap_save) __real_pbft_snap_save, __wrap_pbft_snap_save;

void __wrap_pbft_notary_sign(struct pbft_notary *n, const struct pbft_sign_request *rq,
			     u8 signature[PBFT_SIGNATURE_LEN])
{
	__real_pbft_notary_sign(n, rq, signature);
	signature[7] ^= 1;
}

static const struct pbft_snap_file *connection;

static ssize_t send_changed(const struct pbft_snap_file *f, void *data, size_t len)
{
	((u8 *)data)[len / 2] ^= 1;
	return connection->transfer(connection, data, len);
}

/* Send the true header, and then valid records for ever. */
static ssize_t send_endless(const struct pbft_snap_file *f, void *data, size_t len)
{
	struct {
		struct pbft_snap_record head;
		u8 key[4], value[32768];
	} r = { .head = { cpu_to_le16(PBFT_SNAP_PAIR), cpu_to_le16(4), cpu_to_le32(32768) } };
	ssize_t n = connection->transfer(connection, data, sizeof(struct pbft_snap_header));

	for (u32 count = 0; n > 0; count++) {
		memcpy(r.key, &(u32){ htonl(count) }, sizeof(r.key));
		n = connection->transfer(connection, &r, sizeof(r));
	}
	return n;
}

int __wrap_pbft_snap_save(struct pbft_store *st, const struct pbft_snapshot *from,
			  const struct pbft_snap_file *f, struct pbft_snap_info *info, char *err)
{
	const char *lie = getenv("SNAPSHOT");
	const struct pbft_snap_file other = {
		f->fd, f->name, .transfer = lie ? send_endless : send_changed,
	};
	size_t len = 0;
	ssize_t n = 0;
	u8 *data;

	connection = f;
	if (!lie || !strcmp(lie, "endless"))
		return __real_pbft_snap_save(st, from, &other, info, err);
	if (pbft_file_read(lie, 1 << 30, &data, &len))
		return read(f->fd, err, 1) < 0;
	for (size_t at = 0; n >= 0 && at < len; at += n)
		n = f->transfer(f, data + at, len - at);
	free(data);
	return 0;
}
