// SPDX-License-Identifier: GPL-2.0
/* Fetches certificates from the members' daemons, and waits for the answers: see daemons.h. */
#include <poll.h>

#include "core/base/epoch.h"
#include "core/base/quorum.h"
#include "daemons.h"
#include "lib/certificate/fetch.h"
#include "lib/certificate/requirements.h"
#include "lib/config/resolve.h"
#include "lib/util/clock.h"
#include "lib/util/hex.h"

#define WAIT_TIME	(3 * NSEC_PER_SEC)
#define POLL_MS		2

static struct pbft_cluster *next_epoch(const struct pbft_cluster *c)
{
	const struct pbft_voters *voters = PBFT_VOTERS(&c->cfg);
	struct pbft_cert_fetch ask = { 0 };
	struct pbft_cluster *next = NULL;
	struct pbft_cert *s;
	u64 began;

	pbft_cluster_resolve(c);
	began = now_ns();
	pbft_cert_fetch_all(&ask, c, pbft_cert_id(c, PBFT_CERT_EPOCH), began);
	/* Once a quorum has no certificate, a member that does not answer is not waited for. */
	while (!next && ask.open && now_ns() - began < WAIT_TIME &&
	       !pbft_epoch_closed(&c->cfg, ask.reached & pbft_all_voters(voters))) {
		poll(NULL, 0, POLL_MS);
		while (!next && (s = pbft_cert_fetch_next(&ask, now_ns()))) {
			pbft_cert_next_epoch(s, c, &next);
			free(s);
		}
	}
	pbft_cert_fetch_end(&ask);
	return next;
}

bool follow_epochs(struct pbft_cluster *c)
{
	const u32 first = c->cfg.epoch;
	struct pbft_cluster *next;

	while ((next = next_epoch(c))) {
		strcpy(next->path, c->path);
		swap(*c, *next);
		pbft_cluster_close(next);
	}
	return c->cfg.epoch != first;
}

/* Return the members that have signed @s. pbft_cert_signers() checks only the voters. */
static u64 signing_members(const struct pbft_cert *s, const struct pbft_cluster *c)
{
	struct pbft_cluster all = *c;
	u64 signers = 0;

	all.n_replicas = pbft_cluster_members(c);
	pbft_cert_signers(s, &all, &signers);
	return signers;
}

/* Ask member @id for the statement of the given @kind that it has signed. */
static enum standby_state ask_member(const struct pbft_cluster *c, u32 id, u32 kind)
{
	struct pbft_cert_fetch ask = { 0 };
	struct pbft_cert *s = NULL;
	u64 signers;
	bool connected = false;

	pbft_cluster_resolve(c);
	pbft_cert_fetch_from(&ask, c, BIT_ULL(id), pbft_cert_id(c, kind), now_ns());
	while (ask.open) {
		poll(NULL, 0, POLL_MS);
		s = pbft_cert_fetch_next(&ask, now_ns());
		connected = ask.to[id].sent;
	}
	signers = s ? signing_members(s, c) : 0;
	free(s);
	return signers & BIT_ULL(id) ? STANDBY_RUNNING : connected ? STANDBY_UNPROVEN : STANDBY_ABSENT;
}

enum standby_state ask_standby(const struct pbft_cluster *c, u32 id)
{
	return ask_member(c, id, PBFT_STANDBY_REPORT);
}

bool voter_runs(const struct pbft_cluster *c, u32 id)
{
	return ask_member(c, id, PBFT_REQUIREMENTS) == STANDBY_RUNNING;
}

/* Return the next answer, which the caller frees, or NULL if no more has come by @deadline. */
static struct pbft_cert *await_answer(struct pbft_cert_fetch *ask, u64 deadline)
{
	struct pbft_cert *s = NULL;

	while (!s && ask->open && now_ns() < deadline) {
		poll(NULL, 0, POLL_MS);
		s = pbft_cert_fetch_next(ask, now_ns());
	}
	return s;
}

bool ask_service(const struct pbft_cluster *c, char name[SERVICE_NAME_MAX], u32 *version)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);
	char names[PBFT_N_MAX][SERVICE_NAME_MAX];
	const u64 deadline = now_ns() + WAIT_TIME;
	struct pbft_cert_fetch ask = { 0 };
	union pbft_requirements more;
	u32 versions[PBFT_N_MAX];
	u64 known = 0, same = 0;
	struct pbft_cert *s;

	pbft_cert_fetch_from(&ask, c, pbft_all_voters(v), pbft_cert_id(c, PBFT_REQUIREMENTS), now_ns());
	while (!pbft_has_honest(v, same) && (s = await_answer(&ask, deadline))) {
		const u64 signers = signing_members(s, c) & pbft_all_voters(v);

		pbft_health_text(name, s->text, SERVICE_NAME_MAX - 1);
		memcpy(&more, s->digest, sizeof(more));
		*version = le32_to_cpu(more.version);
		free(s);
		for_each_replica(id, signers) {
			strcpy(names[id], name);
			versions[id] = *version;
		}
		known |= signers;
		same = 0;
		for_each_replica(id, known)
			same |= (u64)(!strcmp(names[id], name) && versions[id] == *version) << id;
	}
	pbft_cert_fetch_end(&ask);
	return pbft_has_honest(v, same);
}

u64 ask_standbys(const struct pbft_cluster *c, struct pbft_standby_report reports[PBFT_N_MAX])
{
	const u64 standbys = ~pbft_all_voters(PBFT_VOTERS(&c->cfg));
	struct pbft_cert_fetch ask = { 0 };
	u64 answered = 0, deadline;
	struct pbft_cert *s;

	pbft_cluster_resolve(c);
	deadline = now_ns() + WAIT_TIME;
	pbft_cert_fetch_from(&ask, c, standbys, pbft_cert_id(c, PBFT_STANDBY_REPORT), now_ns());
	while ((s = await_answer(&ask, deadline))) {
		const u64 signers = signing_members(s, c) & standbys;

		for_each_replica(id, signers)
			pbft_from_hex(&reports[id], sizeof(reports[id]), s->text);
		answered |= signers;
		free(s);
	}
	pbft_cert_fetch_end(&ask);
	return answered;
}
