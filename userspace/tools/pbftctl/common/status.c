// SPDX-License-Identifier: GPL-2.0
/* pbftctl: prints an instance's status as one line, for show and monitor. */
#include <inttypes.h>
#include <stdio.h>

#include "pbftctl.h"

void print_flags(FILE *f, const struct flag_name *names, u32 flags)
{
	for (; names->flag; names++)
		if (flags & names->flag)
			fprintf(f, " %s", names->name);
}

/* The result is 100 percent only when the state transfer is complete. */
unsigned int fetch_percent(const struct pbft_nl_status *st)
{
	if (st->fetch_done >= st->fetch_total)
		return 100;
	return min((unsigned int)(100.0 * st->fetch_done / st->fetch_total), 99u);
}

void print_recovery(FILE *f, const struct pbft_nl_status *st)
{
	const struct pbft_nl_recovery *r = &st->recovery;

	fprintf(f, "recovery %s%s, %u of %u pages checked", pbft_nl_recovery_name(r->state),
		r->scheduled ? " by schedule" : "", r->checked, r->total);
	if (r->seq)
		fprintf(f, " at %" PRIu64, (u64)r->seq);
	fprintf(f, ", %u damaged, %u repaired", r->damaged, r->repaired);
	if (r->state != PBFT_RECOVERY_RUNNING)
		fprintf(f, ", ended %s", timestamp_text(r->ended).s);
}

void print_status_line(FILE *f, const struct pbft_nl_status *st)
{
	fprintf(f, "%s view %" PRIu64 " primary %u executed %" PRIu64
		" committed %" PRIu64 " stable %" PRIu64,
		pbft_nl_state_name(st->state), (u64)st->view, st->primary,
		(u64)st->head.seq, (u64)st->committed, (u64)st->stable);
	print_flags(f, status_flags, st->flags);
	if (st->flags & PBFT_F_FETCHING)
		fprintf(f, " target %" PRIu64, (u64)st->fetch_target);
	if (st->fetch_total)
		fprintf(f, " (%u%% of %" PRIu64 " bytes here)", fetch_percent(st),
			(u64)st->fetch_total);
	if (st->flags & PBFT_F_MUTE && st->recover_point)
		fprintf(f, " recover-point %" PRIu64 " recover-view %" PRIu64,
			(u64)st->recover_point, (u64)st->recover_view);
	if (st->recovery.state == PBFT_RECOVERY_RUNNING)
		fprintf(f, " recovering (%u of %u pages checked)",
			st->recovery.checked, st->recovery.total);
	if (st->reason[0])
		fprintf(f, " reason: %s", st->reason);
	if (st->differs[0])
		fprintf(f, "; %s: all replicas must have the same", st->differs);
}

const struct pbft_nl_peer *peer_of(const struct pbft_nl_instance *in, u32 id)
{
	for (u32 i = 0; i < in->n_peers; i++)
		if (in->peers[i].id == id)
			return &in->peers[i];
	return NULL;
}
