/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A health query asks every replica for a REPORT message about its state. This file defines the
 * collected REPORTs, as the asking node has them, and functions that analyze them.
 */
#ifndef PBFT_LIB_HEALTH_QUERY_H
#define PBFT_LIB_HEALTH_QUERY_H

#include <pbft/health.h>
#include "core/health/monitor.h"
#include "lib/util/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/faults_text.h"

/* A replica, daemon or disk counts as unresponsive if it has not answered for this long. */
#define PBFT_OVERDUE	(3 * NSEC_PER_SEC)

struct pbft_health_query {
	/* The number of replicas, and the id of the asking replica or client. */
	u32 n, self;
	u32 weight[PBFT_N_MAX];	/* the replicas' voting weights, as configured on the asking node */
	struct pbft_seen seen[PBFT_N_MAX];
	struct pbft_nl_times times[PBFT_PHASES];
};

/* A 64-bit field in the REPORT of replica @id. */
#define REPORTED(s, id, field)	le64_to_cpu((s)->seen[id].report.field)
/* The offset of a field in a REPORT, for the functions that take @at. */
#define REPORTED_AT(field)		offsetof(struct pbft_report, field)

/* Format a bitmap as "replicas 1 and 2". The string is valid in the enclosing block. */
#define REPLICAS(set)	pbft_replicas_to_text((char [PBFT_REPLICAS_TEXT_LEN]) { 0 }, set)
#define REPORTED_TEXT(s, id, field) \
	pbft_health_text((char [sizeof((s)->seen[0].report.field) + 1]) { 0 }, \
			 (s)->seen[id].report.field, sizeof((s)->seen[0].report.field))

#define for_each_replica(id, set) \
	for (u32 id = pbft_next_replica(set, 0); id < PBFT_N_MAX; id = pbft_next_replica(set, id + 1))

static inline u32 pbft_next_replica(u64 set, u32 from)
{
	return from < PBFT_N_MAX && set >> from ? from + __ffs64(set >> from) : PBFT_N_MAX;
}

static inline bool pbft_reports_flag(const struct pbft_health_query *s, u32 id, u16 flag)
{
	return le16_to_cpu(s->seen[id].report.flags) & flag;
}

/* Return the last slow proposer that replica @id has helped to replace, or NULL. */
static inline const struct pbft_report_replaced *
pbft_reported_replacement(const struct pbft_health_query *s, u32 id)
{
	const struct pbft_report_replaced *r = &s->seen[id].report.replaced;

	return r->cause && !pbft_reports_flag(s, id, PBFT_RPF_STOPPED) ? r : NULL;
}

/*
 * A setting that must be equal on all replicas. Each replica sends its value in the flags of its
 * health REPORT.
 */
struct pbft_flag_setting {
	const char *name;	/* the setting's name in the cluster file; NULL ends the list */
	u16 mask;
	const char *const *words;	/* the name of each value */
};

extern const struct pbft_flag_setting pbft_flag_setting[];

/*
 * Return the value of setting @f at replica @id, as text. Equal values give the same pointer, so
 * results can be compared with ==.
 */
const char *pbft_health_flag_value(const struct pbft_health_query *s, u32 id,
				   const struct pbft_flag_setting *f);
/* Return a replica that has the most common value of setting @f. */
u32 pbft_health_flag_plurality(const struct pbft_health_query *s,
			       const struct pbft_flag_setting *f);
/*
 * Replicas @a and @b report different checksums of their member lists. Return the names of the
 * settings that may be the cause, for an error message.
 */
const char *pbft_health_sum_fields(const struct pbft_health_query *s, u32 a, u32 b);

/*
 * Return the bitmap of the replicas whose REPORTs are fresh and authentic. The functions below
 * ignore all other REPORTs.
 */
u64 pbft_health_answered(const struct pbft_health_query *s);
/* How long ago did replica @by last receive a message from replica @id, and is that recent? */
u64 pbft_health_rx_age(const struct pbft_health_query *s, u32 by, u32 id);
bool pbft_health_receives(const struct pbft_health_query *s, u32 by, u32 id);
/* Return the bitmap of the other replicas that have recently received a message from @id. */
u64 pbft_health_receivers(const struct pbft_health_query *s, u32 id);
/*
 * Return the other replicas that name replica @id in one bitmap field of their REPORTs. @at is that
 * field's offset: see REPORTED_AT().
 */
u64 pbft_health_reporters(const struct pbft_health_query *s, size_t at, u32 id);
/*
 * Return a replica whose REPORT has the most common value in the field at offset @at. At least one
 * replica must have answered.
 */
u32 pbft_health_plurality(const struct pbft_health_query *s, size_t at);
/* Has replica @id committed a batch recently? Even an idle cluster commits one per Heartbeat. */
bool pbft_health_progressing(const struct pbft_health_query *s, u32 id);
/*
 * A replica whose journal has stalled sends no votes. One whose daemon or database has stalled
 * sends no results or checkpoints. Both still answer queries, and learn what the others commit.
 */
bool pbft_journal_has_stalled(const struct pbft_health_query *s, u32 id);
bool pbft_daemon_has_stalled(const struct pbft_health_query *s, u32 id);
bool pbft_replica_has_stalled(const struct pbft_health_query *s, u32 id);
/* Return true if replicas can work together although their values of setting @which differ. */
bool pbft_setting_may_differ(enum pbft_setting which);
/* Return the setting's key in the cluster file, or NULL for the numbers of replicas and clients. */
const char *pbft_setting_name(enum pbft_setting which);
/* Format a setting of replica @id as in the cluster file. @text has PBFT_TIME_TEXT_LEN bytes. */
const char *pbft_reported_text(char *text, const struct pbft_health_query *s, u32 id,
			       enum pbft_setting which);
/*
 * Copy a string from a REPORT to @out, with '?' for each unprintable byte. @out must hold @size + 1
 * bytes. Return @out.
 */
const char *pbft_health_text(char *out, const char *text, size_t size);
const char *pbft_phase_name(enum pbft_nl_phase phase);

void pbft_health_summarize(const struct pbft_health_query *s, const struct pbft_cluster *c,
			   struct pbft_health *health);
/* Lower health->spare, because the replicas in @faulty have failed although they take part. */
void pbft_health_discount(struct pbft_health *health, const struct pbft_cluster *c, u64 faulty);

#endif /* PBFT_LIB_HEALTH_QUERY_H */
