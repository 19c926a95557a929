// SPDX-License-Identifier: GPL-2.0
/*
 * The first start with three correct voters and a Byzantine one, which signs any list, shows each
 * voter another one, and replays or forges the lists of the others.
 */
#include <time.h>

#include "../unit/tap.h"
#include "fixture.h"
#include "lib/util/hex.h"
#include "pbftd/membership/join_lists.h"

#define N		4
#define CORRECT		3
#define BYZANTINE	3
#define RUNS		40
#define STEPS		60
#define LEN		PBFT_JOIN_NONCE_LEN
#define SEEN_MAX	256

static struct pbft_join_lists voter[CORRECT];
static struct pbft_cert *list[CORRECT];		/* the list that each voter publishes */
static struct pbft_cert *seen[SEEN_MAX];	/* all lists so far, for replays */
static u32 n_seen;
static const struct pbft_digest none;

static u32 pick(u32 n)
{
	return lrand48() % n;
}

/* The nonce of the first join of voter @id is made of the letter 'a' + @id. */
static void fill(char *text, u32 id, char c)
{
	memset(text + id * LEN, c, LEN);
}

static struct pbft_cert *sign_list(const char *text, u32 signer, u32 key)
{
	struct pbft_cert *s =
		pbft_cert_new(pbft_cert_id(first_file(), PBFT_CERT_JOIN), NULL, &none, text);

	if (!s || pbft_cert_sign(s, signer, private_key(key)) || n_seen == SEEN_MAX)
		abort();
	seen[n_seen++] = s;
	return s;
}

static void publish(u32 id)
{
	if (voter[id].list_changed)
		list[id] = sign_list(voter[id].list, id, id);
	voter[id].list_changed = false;
}

static void join(u32 id, char c)
{
	char nonce[LEN];

	memset(nonce, c, sizeof(nonce));
	pbft_join_lists_end(&voter[id]);
	pbft_join_lists_begin(&voter[id], first_file(), id, nonce, NULL);
	publish(id);
}

static bool decided(u32 id)
{
	return !pbft_join_lists_awaited(&voter[id]);
}

static bool is_new(u32 id)
{
	return decided(id) && !pbft_joined_before(&voter[id]);
}

/* Like the daemon, a voter stops asking when it has decided. */
static void deliver(u32 to, const struct pbft_cert *s)
{
	if (decided(to))
		return;
	pbft_join_lists_receive(&voter[to], s);
	publish(to);
}

static void deliver_relay(u32 to, u32 from)
{
	struct pbft_cert *s = pbft_join_lists_relay(&voter[from]);

	deliver(to, s);
	free(s);
}

/* Return a list that is mostly true, so that some voters begin. @extra is one more false nonce. */
static const struct pbft_cert *false_list(char extra)
{
	const char wrong[] = { '-', 'x', 'y', extra };
	char text[N * LEN + 1] = "";

	for (u32 id = 0; id < N; id++)
		fill(text, id, pick(4) ? (char)('a' + id) : wrong[pick(sizeof(wrong))]);
	return sign_list(text, pick(4) ? BYZANTINE : pick(N), BYZANTINE);
}

static void attack(u32 to, char extra)
{
	const struct pbft_cert *s = pick(3) ? false_list(extra) : seen[pick(n_seen)];
	char hex[2 * (sizeof(*s) + N * LEN + 1 + sizeof(struct pbft_signature)) + 1];
	struct pbft_cert *relay;

	if (pick(2)) {
		deliver(to, s);
		return;
	}
	pbft_to_hex(hex, s, le32_to_cpu(s->len));
	if (!pick(8))
		hex[pick(sizeof(hex) - 1)] = "0f-"[pick(4)];
	relay = pbft_cert_new(pbft_cert_id(first_file(), PBFT_CERT_JOIN_RELAY), NULL, &none, hex);
	deliver(to, relay);
	free(relay);
}

static void random_steps(char extra)
{
	for (u32 i = 0; i < STEPS; i++) {
		const u32 to = pick(CORRECT), from = (to + 1 + pick(CORRECT - 1)) % CORRECT;

		if (!pick(3))
			attack(to, extra);
		else if (pick(3))
			deliver(to, list[from]);
		else
			deliver_relay(to, from);
	}
}

/* The Byzantine voter is silent, and the voters in the bitmap @up hear each other. */
static void settle(u32 up)
{
	for (u32 i = 0; i < 2 * CORRECT * CORRECT; i++) {
		const u32 to = i % CORRECT, from = i / CORRECT % CORRECT;

		if (to == from || !(up & BIT(to)) || !(up & BIT(from)))
			continue;
		deliver(to, list[from]);
		deliver_relay(to, from);
	}
}

int main(void)
{
	const long seed = getenv("SEED") ? atol(getenv("SEED")) : time(NULL);
	u32 begun = 0, robbed = 0, left_behind = 0, new_again = 0, unrecognized = 0;

	diag("SEED=%ld", seed);
	srand48(seed);
	for (u32 run = 0; run < RUNS; run++) {
		while (n_seen)
			free(seen[--n_seen]);
		for (u32 id = 0; id < CORRECT; id++)
			join(id, 'a' + id);
		random_steps('z');
		for (u32 id = 0; id < CORRECT; id++)
			robbed += pbft_joined_before(&voter[id]);
		if (!is_new(0) && !is_new(1) && !is_new(2))
			continue;
		begun++;
		settle(BIT(CORRECT) - 1);
		left_behind += !is_new(0) || !is_new(1) || !is_new(2);

		/* Only voter 0 keeps its disk, and the Byzantine voter confirms the new nonces. */
		join(1, 'n');
		join(2, 'n');
		if (run % 2)
			random_steps('n');
		settle(BIT(0) | BIT(1));
		new_again += is_new(1) || is_new(2);
		unrecognized += !decided(1) || !pbft_joined_before(&voter[1]);
	}
	ok(begun > RUNS / 4, "a voter begins in %u of %u runs", begun, RUNS);
	ok(!robbed, "no voter that has joined once is told that it has joined before");
	ok(!left_behind, "if one correct voter begins, all do, without the Byzantine one");
	ok(!new_again, "no voter begins twice while one correct voter has its lists");
	ok(!unrecognized, "that voter alone proves the second join");
	return done_testing();
}
