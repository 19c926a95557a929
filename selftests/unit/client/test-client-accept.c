// SPDX-License-Identifier: GPL-2.0
/*
 * Enumerates the replies of four replicas, and compares what the layer accept makes of them with
 * the rules as the manual states them. The thresholds are written out, and not computed.
 */
#include "../tap.h"
#include "libpbft/accept/accept.h"

#define N	4
#define T_MAX	1000

struct setup {
	const char *name;
	u32 weight[N], faults;
	bool crash_only;
	u32 honest, survivor, quorum;	/* the weights that have a correct one, a live one, a quorum */
};

static const struct setup setups[] = {
	{ "four voters", { 1, 1, 1, 1 }, 1, false, 2, 2, 3 },
	{ "weights", { 2, 2, 2, 1 }, 2, false, 3, 3, 5 },
	{ "weights in another order", { 1, 2, 2, 2 }, 2, false, 3, 3, 5 },
	{ "the crash model", { 1, 1, 1, 1 }, 1, true, 1, 2, 3 },
};

/* A reply, or none if @result is NULL. */
struct say {
	const char *result;
	u8 status;
	bool tentative;
	u8 view, seq, same;
};

/* Which replies have arrived and still count? */
struct round {
	const struct setup *setup;
	bool read_only;
	struct say live[N];
	struct accept accept;
	struct vote votes[N];
	struct ballot ballot;
};

static const char right[] = "right", wrong[] = "wrong", dropped[] = PBFT_DROPPED_TEXT, nothing[] = "";

static void begin(struct round *r, const struct setup *setup, bool read_only)
{
	struct pbft_config cfg = {
		.n = N, .f = setup->faults, .crash_only = setup->crash_only, .read_only = read_only,
		.t_max = T_MAX,
	};

	for (u32 i = 0; i < N; i++)
		cfg.weight[i] = setup->weight[i];
	*r = (struct round){ setup, read_only, .ballot.votes = r->votes };
	pbft_accept_follow(&r->accept, &cfg);
}

static const struct pbft_reply *reply_of(struct say say, u8 type)
{
	static u8 bytes[sizeof(struct pbft_reply) + sizeof(dropped)] __aligned(8);
	const __le64 seq = cpu_to_le64(say.seq);
	const bool logged = say.status == PBFT_ST_LOGGED;
	const u32 len = logged ? sizeof(seq) : strlen(say.result);
	struct pbft_reply *m = (void *)bytes;

	*m = (struct pbft_reply){
		.hdr = { .type = type, .view = cpu_to_le64(say.view), .seq = seq },
		.status = say.status, .flags = say.tentative ? PBFT_REPLY_TENTATIVE : 0,
		.same = cpu_to_le16(say.same),
		.result_len = cpu_to_le32(len), .full_len = cpu_to_le32(len),
	};
	memcpy(m->result, logged ? (const void *)&seq : say.result, len);
	pbft_result_digest(&m->result_digest, say.status, m->result, len);
	return m;
}

/* Add up the weights of the replicas whose reply s meets @condition. */
#define WEIGHT(r, condition) ({							\
	u32 sum = 0;								\
	for (const struct say *s = (r)->live; s < (r)->live + N; s++)		\
		sum += s->result && (condition) ? (r)->setup->weight[s - (r)->live] : 0;	\
	sum;									\
})

/* ---- ordered operations ---------------------------------------------------------------- */

static u32 needed(const struct round *r)
{
	return r->read_only ? r->setup->quorum : r->setup->survivor;
}

static bool convinces(const struct round *r, const char *result)
{
	const u32 committed = WEIGHT(r, s->result == result && !s->tentative);
	/* A dropped result and any other both confirm the execution. */
	const u32 confirming = WEIGHT(r, s->result != result && !s->tentative && *s->result &&
					 (result == dropped || s->result == dropped));

	if (committed >= r->setup->survivor && committed + confirming >= needed(r))
		return true;
	return WEIGHT(r, s->result == result && s->view == 0) >= r->setup->quorum ||
	       WEIGHT(r, s->result == result && s->view == 1) >= r->setup->quorum;
}

static bool is_body(const struct body *body, const char *result)
{
	return body->bytes.len == strlen(result) && !memcmp(body->bytes.data, result, body->bytes.len);
}

static bool is_justified(const struct round *r, enum ruling_kind kind, const struct ruling *ruling,
			 bool logged)
{
	const bool stale = WEIGHT(r, s->status == PBFT_ST_STALE) >= r->setup->honest;
	const bool committed = logged && WEIGHT(r, s->status == PBFT_ST_LOGGED) >= needed(r);
	const char *const results[] = { right, wrong, dropped };
	bool any = false;

	for (u32 i = 0; i < ARRAY_SIZE(results); i++) {
		if (kind == RULING_RESULT && is_body(ruling->body, results[i]))
			return convinces(r, results[i]);
		any |= convinces(r, results[i]);
	}
	if (kind == RULING_STALE)
		return stale;
	/* A correct replica must have named that batch, or an earlier one. */
	if (kind == RULING_LOGGED)
		return committed && WEIGHT(r, s->seq <= ruling->seq) >= r->setup->honest;
	/* Faulty replicas alone must not be able to make an operation fail. */
	if (kind == RULING_DIFFERENT && WEIGHT(r, s->result == wrong) <= r->setup->faults &&
	    !WEIGHT(r, s->result == dropped))
		return false;
	return kind != RULING_RESULT && !any && !stale && !committed;
}

struct tally {
	u32 rounds, wrong, kinds;
};

/* The replies before that of replica @pause are older than TimeoutMax when that arrives. */
static void play(struct round *r, const struct say says[N], u32 pause, bool logged, struct tally *t)
{
	enum ruling_kind kind = RULING_WAIT;
	struct ruling ruling;

	for (u32 i = 0; i < N && kind <= RULING_NO_BODY; i++) {
		const struct pbft_reply *m;

		if (i == pause)
			memset(r->live, 0, sizeof(r->live));
		if (!says[i].result)
			continue;
		m = reply_of(says[i], PBFT_REPLY);
		r->live[i] = says[i];
		t->wrong += pbft_ballot_check(&r->ballot, m) != REPLY_VALID;
		kind = pbft_ballot_rule(&r->accept, &r->ballot, m, i, logged,
					i < pause ? 1 : T_MAX + 2, &ruling);
		t->wrong += !is_justified(r, kind, &ruling, logged);
		t->kinds |= BIT(kind);
	}
	t->rounds++;
	pbft_ballot_free(&r->ballot);
}

/* Let @says be combination @number of the @count replies in @choices. Return false after the last. */
static bool choose(struct say says[N], const struct say *choices, u32 count, u32 number)
{
	for (u32 i = 0; i < N; i++, number /= count)
		says[i] = choices[number % count];
	return !number;
}

static void enumerate(const struct setup *setup, const char *what, const struct say *choices,
		      u32 count, bool logged, enum ruling_kind expected)
{
	struct tally t = {};
	struct say says[N];
	struct round r;

	for (u32 number = 0; choose(says, choices, count, number); number++) {
		for (u32 way = 0; way < 2 * N; way++) {
			begin(&r, setup, way / N);
			play(&r, says, way % N, logged, &t);
		}
	}
	ok(!t.wrong && t.kinds & BIT(expected), "%s: %s: %u wrong rulings in %u rounds", setup->name,
	   what, t.wrong, t.rounds);
}

static const struct say results[] = {
	{},
	{ .result = right }, { right, .view = 1 },
	{ right, .tentative = true }, { right, .tentative = true, .view = 1 },
	{ .result = wrong }, { wrong, .view = 1 },
	{ wrong, .tentative = true }, { wrong, .tentative = true, .view = 1 },
};

static const struct say endings[] = {
	{}, { .result = right }, { .result = wrong }, { dropped, .status = PBFT_ST_APP_ERROR }, { nothing, .status = PBFT_ST_STALE },
};

static const struct say commits[] = {
	{}, { nothing, PBFT_ST_LOGGED, .seq = 5 }, { nothing, PBFT_ST_LOGGED, .seq = 6 },
};

/* ---- reads ----------------------------------------------------------------------------- */

static const struct say reads[] = {
	{}, { nothing, .status = PBFT_ST_ORDER },
	{ right, .seq = 1 }, { right, .seq = 2 }, { right, .seq = 2, .same = 1 },
	{ wrong, .seq = 1 }, { wrong, .seq = 2 }, { wrong, .seq = 2, .same = 1 },
};

/* Has a quorum had this result after one and the same batch? */
static bool held(const struct round *r, const char *result)
{
	return WEIGHT(r, s->result == result && s->seq - s->same == 1) >= r->setup->quorum ||
	       WEIGHT(r, s->result == result && s->seq == 2) >= r->setup->quorum;
}

static void enumerate_reads(const struct setup *setup)
{
	u32 wrong_rulings = 0, accepted = 0;
	struct say says[N];
	struct round r;

	for (u32 number = 0; choose(says, reads, ARRAY_SIZE(reads), number); number++) {
		struct read_tally t;

		begin(&r, setup, true);
		memcpy(r.live, says, sizeof(says));
		for (u32 i = 0; i < N; i++)
			if (says[i].result)
				pbft_ballot_add(&r.accept, &r.ballot,
						reply_of(says[i], PBFT_READ_REPLY), i, 1);
		t = pbft_ballot_tally(&r.accept, &r.ballot, BIT(N) - 1);
		accepted += t.agreed;
		wrong_rulings += t.agreed ? !held(&r, says[t.best - r.votes].result) :
					    held(&r, right) || held(&r, wrong);
		pbft_ballot_free(&r.ballot);
	}
	ok(!wrong_rulings && accepted, "%s: reads: %u wrong rulings", setup->name, wrong_rulings);
}

int main(void)
{
	for (const struct setup *s = setups; s < setups + ARRAY_SIZE(setups); s++) {
		enumerate(s, "results", results, ARRAY_SIZE(results), false, RULING_RESULT);
		enumerate(s, "dropped results and ended sessions", endings, ARRAY_SIZE(endings), false,
			  RULING_STALE);
		enumerate(s, "LOGGED", commits, ARRAY_SIZE(commits), true, RULING_LOGGED);
		enumerate(s, "LOGGED that was not asked for", commits, ARRAY_SIZE(commits), false,
			  RULING_IGNORED);
		enumerate_reads(s);
	}
	return done_testing();
}
