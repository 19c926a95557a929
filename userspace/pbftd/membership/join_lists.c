// SPDX-License-Identifier: GPL-2.0
#include "join_lists.h"
#include "lib/health/query.h"
#include "lib/util/hex.h"

/* An entry is filled with this character until the voter's nonce is known. */
#define UNKNOWN		'-'
#define ENTRY(list, id)	((list) + (id) * PBFT_JOIN_NONCE_LEN)

static bool same_entry(const char *a, const char *b, u32 id)
{
	return !memcmp(ENTRY(a, id), ENTRY(b, id), PBFT_JOIN_NONCE_LEN);
}

static size_t text_len(const struct pbft_join_lists *l)
{
	return l->voters.n * PBFT_JOIN_NONCE_LEN;
}

/* A list has exactly one signature, so all lists of a cluster have this size. */
static size_t signed_len(const struct pbft_join_lists *l)
{
	return sizeof(struct pbft_cert) + text_len(l) + 1 + sizeof(struct pbft_signature);
}

/* Return the voters whose entries are missing in @list. */
static u64 unknown_in(const struct pbft_join_lists *l, const char *list)
{
	u64 set = 0;

	for (u32 id = 0; id < l->voters.n; id++)
		set |= (u64)(*ENTRY(list, id) == UNKNOWN) << id;
	return set;
}

/* Return the voters whose entries in @list and in ours differ, although they have joined once. */
static u64 differences(const struct pbft_join_lists *l, const char *list)
{
	u64 set = 0;

	for (u32 id = 0; id < l->voters.n; id++)
		if (!same_entry(list, l->list, id) &&
		    !(l->voter[id].relayed[0] && l->voter[id].relayed[1]))
			set |= BIT_ULL(id);
	return set;
}

/*
 * A list that only has our own nonce right is not enough for us to begin. Its signer could deny
 * another voter the list which that voter needs, and we would have none to relay in its place.
 */
static bool confirms_all(const struct pbft_join_lists *l, const struct pbft_cert *s)
{
	return s && !unknown_in(l, s->text) && !differences(l, s->text);
}

bool pbft_joined_before(const struct pbft_join_lists *l)
{
	return memcmp(ENTRY(l->list, l->self), l->nonce, sizeof(l->nonce));
}

u64 pbft_join_lists_awaited(const struct pbft_join_lists *l)
{
	u64 set = unknown_in(l, l->list);

	/* The others may still need our complete list, but we need no confirmation. */
	if (pbft_joined_before(l))
		return set;
	for (u32 id = 0; id < l->voters.n; id++)
		if (id != l->self && !confirms_all(l, l->voter[id].relayed[0]) &&
		    !confirms_all(l, l->voter[id].relayed[1]))
			set |= BIT_ULL(id);
	return set;
}

u64 pbft_join_lists_disputed(const struct pbft_join_lists *l, u32 id)
{
	const struct pbft_cert *s = l->voter[id].fullest;

	return s ? differences(l, s->text) & ~unknown_in(l, s->text) & ~unknown_in(l, l->list) : 0;
}

/* ---- receiving lists ------------------------------------------------------------------- */

static void set_entry(struct pbft_join_lists *l, u32 id, const char *list)
{
	l->list_changed |= !same_entry(l->list, list, id);
	memcpy(ENTRY(l->list, id), ENTRY(list, id), PBFT_JOIN_NONCE_LEN);
}

static bool keep(const struct pbft_join_lists *l, struct pbft_cert **slot,
		 const struct pbft_cert *s)
{
	*slot = *slot ?: malloc(signed_len(l));
	if (*slot)
		memcpy(*slot, s, signed_len(l));
	return *slot;
}

/* Record the nonce that @id has signed in @s, but only together with @s, which proves it. */
static void record(struct pbft_join_lists *l, u32 id, const struct pbft_cert *s)
{
	const bool first = *ENTRY(l->list, id) == UNKNOWN;
	struct pbft_join_voter *v = &l->voter[id];
	struct pbft_cert **slot = &v->relayed[!first && !same_entry(l->list, s->text, id)];

	if ((!*slot || (!confirms_all(l, *slot) && confirms_all(l, s))) && keep(l, slot, s)) {
		l->relay_changed = true;
		if (first)
			set_entry(l, id, s->text);
	}
	if (!v->fullest ||
	    hweight64(unknown_in(l, s->text)) <= hweight64(unknown_in(l, v->fullest->text)))
		keep(l, &v->fullest, s);
}

/*
 * Take the entries that we lack from @list, if a correct voter is among those that list them. A
 * machine that joins again then need not wait for a voter that is down, even if its peers run a
 * release that relays no lists.
 */
static void copy_vouched(struct pbft_join_lists *l, const char *list)
{
	for_each_replica(id, unknown_in(l, l->list)) {
		u64 same = 0;

		for (u32 i = 0; i < l->voters.n; i++)
			if (l->voter[i].fullest && same_entry(l->voter[i].fullest->text, list, id))
				same |= BIT_ULL(i);
		if (pbft_has_honest(&l->voters, same))
			set_entry(l, id, list);
	}
}

static void receive_list(struct pbft_join_lists *l, const struct pbft_cert *s)
{
	u64 signer;

	if (le32_to_cpu(s->len) != signed_len(l) || le32_to_cpu(s->text_len) != text_len(l) + 1 ||
	    strlen(s->text) != text_len(l) || pbft_cert_signers(s, l->cluster, &signer) ||
	    !signer || signer & unknown_in(l, s->text))
		return;
	if (signer != BIT_ULL(l->self))
		record(l, __ffs64(signer), s);
	if (!pbft_joined_before(l) && *ENTRY(s->text, l->self) != UNKNOWN &&
	    !same_entry(s->text, l->list, l->self)) {
		l->accusers |= signer;
		/* Only our own signature or the word of a correct voter proves an earlier join. */
		if (signer == BIT_ULL(l->self) || pbft_has_honest(&l->voters, l->accusers))
			set_entry(l, l->self, s->text);
	}
	if (pbft_joined_before(l))
		copy_vouched(l, s->text);
}

static void receive_relay(struct pbft_join_lists *l, const char *hex)
{
	const struct pbft_cert_id cert_id = pbft_cert_id(l->cluster, PBFT_CERT_JOIN);
	const size_t len = signed_len(l);
	const size_t count = min_t(size_t, strlen(hex) / (2 * len), 2 * l->voters.n);
	struct pbft_cert *s = malloc(len);

	/* Read the lists twice, because whether one confirms all voters depends on the others. */
	for (size_t i = 0; s && i < 2 * count; i++) {
		pbft_from_hex(s, len, hex + i % count * 2 * len);
		if (pbft_cert_parse(s, len, cert_id))
			receive_list(l, s);
	}
	free(s);
}

void pbft_join_lists_receive(struct pbft_join_lists *l, const struct pbft_cert *s)
{
	if (le16_to_cpu(s->cert_id.kind) == PBFT_CERT_JOIN_RELAY)
		receive_relay(l, s->text);
	else
		receive_list(l, s);
}

struct pbft_cert *pbft_join_lists_relay(const struct pbft_join_lists *l)
{
	static const struct pbft_digest none;
	const size_t len = signed_len(l);
	char *hex = calloc(1, 2 * l->voters.n * 2 * len + 1), *end = hex;
	struct pbft_cert *relay;

	if (!hex)
		return NULL;
	for (u32 i = 0; i < 2 * l->voters.n; i++) {
		const struct pbft_cert *s = l->voter[i / 2].relayed[i % 2];

		if (s) {
			pbft_to_hex(end, s, len);
			end += 2 * len;
		}
	}
	relay = pbft_cert_new(pbft_cert_id(l->cluster, PBFT_CERT_JOIN_RELAY), NULL, &none, hex);
	free(hex);
	return relay;
}

void pbft_join_lists_begin(struct pbft_join_lists *l, const struct pbft_cluster *c, u32 self,
			   const char nonce[PBFT_JOIN_NONCE_LEN], const char *stored)
{
	*l = (struct pbft_join_lists){ .cluster = c, .self = self };
	pbft_voters_init(&l->voters, &c->cfg);
	memcpy(l->nonce, nonce, sizeof(l->nonce));
	memset(l->list, UNKNOWN, text_len(l));
	memcpy(ENTRY(l->list, self), nonce, sizeof(l->nonce));
	l->list_changed = !stored || strlen(stored) != text_len(l);
	if (!l->list_changed)
		strcpy(l->list, stored);
}

void pbft_join_lists_end(struct pbft_join_lists *l)
{
	for (u32 id = 0; id < l->voters.n; id++) {
		free(l->voter[id].relayed[0]);
		free(l->voter[id].relayed[1]);
		free(l->voter[id].fullest);
	}
}
