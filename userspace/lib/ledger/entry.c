// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>
#include <openssl/evp.h>

#include "entry.h"
#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"
#include "lib/util/percent.h"

_Static_assert(MVCC_NAME_MAX == PBFT_CLIENT_NAME_MAX, "an author is a client");

static const char *const kinds[PBFT_ENTRY_KINDS] = { "put", "delete", "holds", "compact", "gap" };

static char *put_number(char *at, u64 number)
{
	return number ? at + sprintf(at, "\t%" PRIu64, number) : stpcpy(at, "\t-");
}

static char *put_base64(char *at, const u8 bytes[32], bool exists)
{
	*at++ = '\t';
	return exists ? at + EVP_EncodeBlock((u8 *)at, bytes, 32) : stpcpy(at, "-");
}

struct span pbft_entry_print(struct pbft_entry_text *text, const struct pbft_ledger_entry *e)
{
	const struct mvcc_author *a = &e->author;
	const bool has_key = e->kind <= PBFT_ENTRY_HOLDS;
	char *at = stpcpy(text->s, kinds[e->kind]);

	at = put_number(put_number(put_number(at, e->revision), a->time), a->client);
	at = stpcpy(put_base64(at, a->key, a->has_key), "\t");
	at = stpcpy(stpcpy(at, a->name[0] ? a->name : "-"), "\t");
	at = has_key ? pbft_percent_encode(at, e->key.data, e->key.len) : stpcpy(at, "-");
	at = put_base64(at, e->commitment.b, has_key);
	if (e->kind == PBFT_ENTRY_HOLDS)
		at = put_number(put_number(at, e->held_revision), e->held_time);
	return (struct span){ text->s, at - text->s };
}

/* ---- parsing. It is lax, because the entry is printed again and compared ---------------- */

static struct span take_field(struct span *rest)
{
	struct span field;

	if (!span_cut(rest, '\t', &field))
		span_take(rest, rest->len, &field);
	return field;
}

static u64 take_number(struct span *rest)
{
	u64 number;

	return span_number(take_field(rest), &number) ? number : 0;
}

bool pbft_entry_parse(struct pbft_ledger_entry *e, u8 key[PBFT_MVCC_LONG_KEY_MAX], struct span line)
{
	struct mvcc_author *a = &e->author;
	struct span rest = line, field = take_field(&rest);
	struct pbft_entry_text again;
	ssize_t len;

	*e = (struct pbft_ledger_entry){};
	while (e->kind < PBFT_ENTRY_GAP && !span_is(field, kinds[e->kind]))
		e->kind++;
	e->revision = take_number(&rest);
	a->time = take_number(&rest);
	a->client = take_number(&rest);
	a->has_key = span_base64(take_field(&rest), a->key, sizeof(a->key));
	if (!span_string(take_field(&rest), a->name, sizeof(a->name)) || !pbft_is_client_name(a->name))
		a->name[0] = 0;
	field = take_field(&rest);
	len = pbft_percent_decode(key, PBFT_MVCC_LONG_KEY_MAX, field.s, field.len);
	e->key = (struct pbft_slice){ key, max_t(ssize_t, len, 0) };
	span_base64(take_field(&rest), e->commitment.b, sizeof(e->commitment));
	e->held_revision = take_number(&rest);
	e->held_time = take_number(&rest);
	return span_equal(pbft_entry_print(&again, e), line);
}

struct pbft_digest pbft_entry_salt(const struct pbft_digest *seed, struct mvcc_pos pos)
{
	u8 position[12];
	struct pbft_kv_writer w = { position, sizeof(position), 0 };
	struct pbft_digest salt;

	mvcc_put_pos(&w, pos);
	pbft_hmac(salt.b, seed->b, w.out, w.len);
	return salt;
}

struct pbft_digest pbft_entry_commitment(const void *salt, struct pbft_slice value)
{
	struct pbft_digest d;

	pbft_hash(&d, (struct pbft_iov[]){ { salt, PBFT_DIGEST_LEN }, { value.data, value.len } }, 2);
	return d;
}

struct pbft_author pbft_author_of(const struct mvcc_author *a)
{
	struct pbft_author out = { .time = a->time, .client = a->client };

	if (a->has_key)
		pbft_key_to_text(out.key, a->key);
	strcpy(out.name, a->name);
	return out;
}
