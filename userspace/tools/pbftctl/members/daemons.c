// SPDX-License-Identifier: GPL-2.0
/* Fetches certificates from the members' daemons, and waits for the answers: see daemons.h. */
#include <poll.h>

#include "core/base/epoch.h"
#include "core/base/quorum.h"
#include "daemons.h"
#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "lib/util/clock.h"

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

/* Ask member @id for the statement of the given @kind that it has signed. */
static enum standby_state ask_member(const struct pbft_cluster *c, u32 id, u32 kind)
{
	struct pbft_cert_fetch ask = { 0 };
	struct pbft_cluster all = *c;
	struct pbft_cert *s = NULL;
	u64 signers = 0;
	bool connected = false;

	pbft_cluster_resolve(c);
	pbft_cert_fetch_from(&ask, c, BIT_ULL(id), pbft_cert_id(c, kind), now_ns());
	while (ask.open) {
		poll(NULL, 0, POLL_MS);
		s = pbft_cert_fetch_next(&ask, now_ns());
		connected = ask.to[id].sent;
	}
	/* pbft_cert_signers() checks only the signatures of voters. */
	all.n_replicas = pbft_cluster_members(c);
	if (s)
		pbft_cert_signers(s, &all, &signers);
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
