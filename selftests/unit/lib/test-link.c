// SPDX-License-Identifier: GPL-2.0
/* Encrypted datagrams and queries: the published vectors, nonces, and what must be rejected. */
#include <errno.h>

#include "core/base/frag.h"
#include "lib/crypto/link.h"
#include "lib/crypto/provider.h"
#include "lib/open/encrypted.h"
#include "shared/replay.h"
#include "../tap.h"

#define CLIENT		100
#define SESSION		1700000000000000000ull
#define PERIOD		(1700000000u >> PBFT_PERIOD_SHIFT)

/*
 * The test vectors of Documentation/develop/wire-format.rst, computed by an independent
 * implementation.
 */
static const char datagram_hex[] =
	"50424654821600003800000064000000887766554433221101000000fc541900"
	"00000000000000000100000000000000cf4b3b7d0698de2ef5ab495dfdb6065e"
	"00e23709f5ba9c08070000002065a68799f954b200000000";
static const char entry_hex[] = "a7b1cd4af8105309fd365eb0a7e89600";

static const struct pbft_wire_id wire = { 0x1122334455667788ull, 1, 4 };
static u8 private_key[2][32], public_key[2][32], shared[32];
static unsigned int derived;

union datagram {
	struct pbft_hello hello;
	u8 b[sizeof(struct pbft_hello) + PBFT_CRYPT_OVERHEAD];
};

bool __real_pbft_aead_set_key(struct pbft_aead *a, const u8 *key);
bool __wrap_pbft_aead_set_key(struct pbft_aead *a, const u8 *key);
bool __wrap_pbft_aead_set_key(struct pbft_aead *a, const u8 *key)
{
	derived++;
	return __real_pbft_aead_set_key(a, key);
}

static bool is_hex(const u8 *data, size_t len, const char *hex)
{
	char text[2 * sizeof(union datagram) + 1];

	for (size_t i = 0; i < len; i++)
		sprintf(text + 2 * i, "%02x", data[i]);
	return !strcmp(text, hex);
}

/*
 * Return the encryption state for one end of the link: the client's if @client is set, else the
 * replica's.
 */
static struct pbft_link link_at(bool client, u32 epoch)
{
	const struct pbft_pair_id id = {
		.cluster = wire.cluster, .epoch = epoch,
		.self = client ? CLIENT : 0, .peer = client ? 0 : CLIENT,
	};
	struct pbft_link l;

	pbft_link_init(&l, &id, shared, public_key[!client], public_key[client]);
	return l;
}

static union datagram hello(struct pbft_link *l, u32 period, u64 session)
{
	union datagram d = { .hello.session = cpu_to_le64(session) };

	pbft_wire_header(&d.hello.hdr, &wire, PBFT_HELLO, sizeof(d.hello), CLIENT, 0, 1);
	pbft_link_encrypt(l, period, &d, sizeof(d.hello));
	return d;
}

static bool accepts(struct pbft_link *l, union datagram d, u32 len)
{
	struct pbft_crypt_head h;
	struct pbft_head head;

	return pbft_crypt_check(&wire, &d, len, &h) == PBFT_OK && pbft_link_decrypt(l, &d, &h) &&
	       pbft_wire_check(&wire, &d, h.msg_len, &head) == PBFT_OK &&
	       le64_to_cpu(d.hello.session) == SESSION;
}

static struct pbft_crypt_trailer *trailer(union datagram *d)
{
	return (void *)(d->b + sizeof(d->hello));
}

static void test_vectors(struct pbft_link *client, struct pbft_link *replica)
{
	const struct pbft_pair_id id = {
		wire.cluster, wire.epoch, CLIENT, 0, PBFT_MAC_HMAC_SHA256
	};
	static u8 msg[sizeof(struct pbft_request) + 300] __aligned(8);
	struct pbft_request *m = (void *)msg;
	struct pbft_request_summary summary;
	u8 entry[PBFT_MAC_LEN];
	struct pbft_mac_key key;
	u32 len = sizeof(msg);
	const void *input;
	union datagram d;

	client->counter = 7;
	d = hello(client, PERIOD, SESSION);
	ok(is_hex(d.b, sizeof(d), datagram_hex),
	   "an encrypted HELLO matches the manual's test vector");
	ok(accepts(replica, d, sizeof(d)), "the replica decrypts the test vector's HELLO");

	pbft_wire_header(&m->hdr, &wire, PBFT_REQUEST, len, CLIENT, 0, 1);
	m->session = cpu_to_le64(SESSION);
	m->replier = PBFT_REPLIER_ALL;
	m->op_len = cpu_to_le32(len - sizeof(*m));
	ok(pbft_mac_input(false, m, &len, &summary, NULL) == m,
	   "without encryption, a MAC covers the whole request");
	input = pbft_mac_input(true, m, &len, &summary, NULL);
	pbft_pair_key_shared(&id, shared, public_key[0], public_key[1], 0, true, &key);
	pbft_mac(&key, input, len, entry);
	ok(is_hex(entry, sizeof(entry), entry_hex),
	   "a large REQUEST's authenticator entry matches the manual's test vector");
}

static void test_nonces(struct pbft_link *client)
{
	const u32 saved = client->counter;
	union datagram first = hello(client, PERIOD, SESSION);
	union datagram again = hello(client, PERIOD, SESSION);
	struct pbft_link other = link_at(true, wire.epoch);

	ok(memcmp(trailer(&first)->nonce + 4, trailer(&again)->nonce + 4, 8),
	   "a retransmission cannot be recognized by its nonce");
	client->counter = saved;
	again = hello(client, PERIOD, SESSION + 1);
	ok(memcmp(trailer(&first)->nonce, trailer(&again)->nonce, PBFT_NONCE_LEN),
	   "a sender that is restored from a snapshot has another nonce for another message");
	client->counter = saved;
	again = hello(client, PERIOD, SESSION);
	ok(!memcmp(&first, &again, sizeof(first)),
	   "a restored sender repeats a nonce only for an identical datagram");
	pbft_link_reseed(client);
	ok(other.counter != saved && client->counter != saved + 1,
	   "another process with the same key, or a reseed, uses a different counter");
	pbft_link_free(&other);
}

#define FRAGMENT_MTU	1024

struct long_message {
	struct pbft_hdr hdr;
	u8 body[3000], mac[PBFT_MAC_LEN];
};

struct sent {
	u8 b[FRAGMENT_MTU + PBFT_CRYPT_OVERHEAD] __aligned(8);
	u8 nonce[PBFT_NONCE_LEN];
	u32 len;
	u64 id;
};

/* Send fragment @index of @m with the counter @counter, as a replica does. */
static struct sent fragment(struct pbft_link *l, struct long_message m, u32 index, u32 counter)
{
	const u32 len = sizeof(m) - PBFT_MAC_LEN;
	struct pbft_message_hash hash;
	struct sent s = { .len = 0 };
	struct pbft_digest key;

	pbft_crypt_hash_key(&key, private_key[0]);
	pbft_crypt_hash(&hash, &key, &m, len);
	pbft_link_mark(l, PERIOD, &m, len, &hash);
	s.id = pbft_frag_id(&m, sizeof(m));
	s.len = pbft_frag_build(s.b, FRAGMENT_MTU, &wire, CLIENT, &m, sizeof(m), s.id, index);
	l->counter = counter;
	pbft_link_encrypt_part(l, PERIOD, s.b, s.len, &hash);
	memcpy(s.nonce, ((struct pbft_crypt_trailer *)(s.b + s.len))->nonce, sizeof(s.nonce));
	s.len += PBFT_CRYPT_OVERHEAD;
	return s;
}

static bool hashes_differ(struct sent a, struct sent b)
{
	return memcmp(a.nonce + 4, b.nonce + 4, 8);
}

/* Encrypt a copy of @m as one datagram, with the counter 0, and return the hash in its nonce. */
static u64 nonce_of_copy(struct pbft_link *l, const struct long_message *m,
			 const struct pbft_message_hash *hash)
{
	struct {
		struct long_message m;
		struct pbft_crypt_trailer t;
	} d = { .m = *m };
	u64 nonce;

	l->counter = 0;
	pbft_link_encrypt_part(l, PERIOD, &d, sizeof(*m), hash);
	memcpy(&nonce, d.t.nonce + 4, sizeof(nonce));
	return nonce;
}

/* A sender that is restored from a snapshot repeats its counters, so these tests do too. */
static void test_hashed_once(struct pbft_link *client, struct pbft_link *replica)
{
	static struct long_message m, changed;
	struct pbft_link other = link_at(true, wire.epoch + 1);
	struct sent first = fragment(client, m, 0, 0), again = fragment(client, m, 0, 0);
	struct pbft_message_hash hash[2];
	struct pbft_digest key[2];
	struct pbft_crypt_head h;
	u32 repeated = 0;

	ok(!memcmp(first.b, again.b, first.len), "a restored sender repeats an identical fragment");
	ok(pbft_crypt_check(&wire, again.b, again.len, &h) == PBFT_OK &&
	   pbft_link_decrypt(replica, again.b, &h), "the receiver decrypts a fragment");
	for (u32 i = 0; i < offsetof(struct long_message, mac); i++) {
		changed = m;
		((u8 *)&changed)[i] ^= 1;
		again = fragment(client, changed, 0, 0);
		repeated += !hashes_differ(first, again) || first.id == again.id;
	}
	ok(!repeated, "a fragment's nonce and id depend on every byte of its message");
	ok(hashes_differ(fragment(client, m, 1, 0), fragment(client, m, 2, 0)),
	   "fragments with the same counter and data have different nonces");
	again = fragment(client, m, 0, 1);
	ok(hashes_differ(first, again) && first.id == again.id,
	   "a retransmitted fragment has the same id, and cannot be recognized by its nonce");
	ok(fragment(&other, m, 0, 0).id != first.id, "a message has another id on another link");

	for (u32 i = 0; i < 2; i++) {
		pbft_crypt_hash_key(&key[i], private_key[i]);
		pbft_crypt_hash(&hash[i], &key[i], &m, sizeof(m));
	}
	ok(memcmp(&hash[0], &hash[1], sizeof(*hash)), "a message's hash needs the private key");
	ok(nonce_of_copy(client, &m, &hash[0]) != nonce_of_copy(client, &m, &hash[1]),
	   "the nonce of an unfragmented copy depends on the message's hash");
	pbft_link_free(&other);
}

static void test_rejected(struct pbft_link *client, struct pbft_link *replica)
{
	struct pbft_link later = link_at(false, wire.epoch + 1);
	union datagram d = hello(client, pbft_period_now(), SESSION), bad;
	struct pbft_crypt_head h;
	struct pbft_head head;
	u32 passed = 0;

	ok(accepts(replica, d, sizeof(d)), "a datagram of another period is accepted");
	for (u32 bit = 0; bit < 8 * sizeof(d); bit++) {
		bad = d;
		bad.b[bit / 8] ^= 1 << bit % 8;
		replica->trials = 0;
		passed += accepts(replica, bad, sizeof(bad));
	}
	ok(!passed, "an encrypted datagram with any bit changed is rejected");
	for (u32 len = 0; len < sizeof(d); len++)
		passed += accepts(replica, d, len);
	ok(!passed, "a truncated encrypted datagram is rejected");
	bad = d;
	trailer(&bad)->receiver = cpu_to_le32(CLIENT);
	ok(!accepts(client, bad, sizeof(bad)),
	   "an encrypted datagram that is reflected to its sender is rejected");
	ok(!accepts(&later, d, sizeof(d)),
	   "an encrypted datagram is rejected under the keys of another epoch");
	ok(pbft_wire_check(&wire, &d, sizeof(d), &head) == PBFT_DROP_ENCRYPTED,
	   "a node without encryption drops an encrypted datagram as such");
	pbft_crypt_restore(&d);
	ok(pbft_crypt_check(&wire, &d, sizeof(d.hello) + PBFT_MAC_LEN, &h) == PBFT_DROP_PLAINTEXT,
	   "a node with encryption drops a plaintext datagram");
	pbft_link_free(&later);
}

static void test_flood(struct pbft_link *client, struct pbft_link *replica)
{
	const time_t began = time(NULL);
	const u32 now = pbft_period(began);
	union datagram d = hello(client, now, SESSION);

	derived = 0;
	for (u32 i = 0; i < 100000; i++) {
		d.hello.hdr.reserved = cpu_to_le32(i % 2 ? i : now - 1 + i % 3);
		trailer(&d)->tag[0] = i;
		trailer(&d)->tag[1] = ~i;
		accepts(replica, d, sizeof(d));
	}
	ok(derived <= (time(NULL) - began + 1) * (PBFT_LINK_TRIALS + 3),
	   "100000 forged periods derive only %u keys", derived);
	ok(accepts(replica, hello(client, pbft_period_now() + 1, SESSION), sizeof(d)),
	   "a flood of forged periods does not delay the peer's next period");
}

static void test_replay(struct pbft_link *client)
{
	static struct pbft_replay filter;
	static union datagram d[5000];
	u32 early = 0, seen = 0;

	client->counter = 0;
	for (u32 i = 0; i < ARRAY_SIZE(d); i++) {
		d[i] = hello(client, PERIOD, SESSION);
		early += pbft_replay_seen(&filter, trailer(&d[i])->tag);
		pbft_replay_add(&filter, trailer(&d[i])->tag);
	}
	for (u32 i = 0; i < ARRAY_SIZE(d); i++)
		seen += pbft_replay_seen(&filter, trailer(&d[i])->tag);
	ok(!early, "the replay filter passes retransmissions");
	ok(seen == ARRAY_SIZE(d),
	   "the replay filter recognizes %u of %zu replays", seen, ARRAY_SIZE(d));
}

static void test_open(void)
{
	static struct pbft_open_encrypted_query q, sent[2], bad;
	static struct pbft_open_answer a = { .result = "a result" }, got;
	static struct pbft_open_encrypted_answer e, copy;
	struct pbft_mac_key key;
	u32 passed = 0, len;

	pbft_open_secret(&key, private_key[0], public_key[1]);
	q.q.request_len = cpu_to_le16(sprintf((char *)q.rest, "an operation"));
	for (u32 i = 0; i < ARRAY_SIZE(sent); i++) {
		sent[i] = q;
		pbft_open_encrypt_query(&sent[i], &key);
	}
	len = pbft_open_encrypted_query_len(&q.q);
	ok(!memmem(sent, len, "operation", 9) && memcmp(sent[0].q.id, sent[1].q.id, sizeof(q.q.id)),
	   "an open client's query hides its request, and that it is repeated");
	for (u32 i = 0; i < len; i++) {
		bad = sent[0];
		((u8 *)&bad)[i] ^= 1;
		passed += !pbft_open_decrypt_query(&bad, &key);
	}
	ok(!passed, "an encrypted query with any byte changed is rejected");
	ok(!pbft_open_decrypt_query(sent, &key) &&
	   !memcmp(sent, &q, len - sizeof(struct pbft_open_trailer)),
	   "the frontend decrypts an open client's query");

	a.result_len = cpu_to_le16(strlen((char *)a.result));
	pbft_open_encrypt_answer(&e, &a, &key);
	len = pbft_open_encrypted_answer_len(&e);
	ok(!memmem(&e, len, "result", 6), "the answer hides its result");
	for (u32 i = 0; i < len; i++) {
		passed += pbft_open_decrypt_answer(&e, i, &key, &got) != -EAGAIN;
		copy = e;
		((u8 *)&copy)[i] ^= 0x80;
		passed += pbft_open_decrypt_answer(&copy, len, &key, &got) >= 0;
	}
	ok(!passed, "a truncated answer counts as incomplete, and a changed one is rejected");
	ok(pbft_open_decrypt_answer(&e, len, &key, &got) == (int)pbft_open_answer_len(&a) &&
	   !memcmp(&got, &a, sizeof(a)), "an open client decrypts the answer");
}

static void test_failed_fetch(void)
{
	static struct pbft_algorithm_cache cache = { .operation = OSSL_OP_CIPHER, .name = "none" };
	const struct pbft_algorithm *a;

	ok(!pbft_algorithm_fetch(&cache), "fetching a cipher that libcrypto lacks fails");
	cache.name = "AES-256-CTR";
	a = pbft_algorithm_fetch(&cache);
	ok(a && a->cipher, "a failed fetch is not cached");
}

int main(void)
{
	struct pbft_link client, replica;

	for (u32 i = 0; i < sizeof(private_key); i++)
		private_key[i / 32][i % 32] = i;
	if (pbft_pubkey(public_key[0], private_key[0]) ||
	    pbft_pubkey(public_key[1], private_key[1]) ||
	    pbft_shared_secret(shared, private_key[0], public_key[1]))
		return 1;
	client = link_at(true, wire.epoch);
	replica = link_at(false, wire.epoch);
	test_vectors(&client, &replica);
	test_nonces(&client);
	test_hashed_once(&client, &replica);
	test_rejected(&client, &replica);
	test_flood(&client, &replica);
	test_replay(&client);
	test_open();
	test_failed_fetch();
	pbft_link_free(&client);
	pbft_link_free(&replica);
	return done_testing();
}
