// SPDX-License-Identifier: GPL-2.0
/* Checks that the next epoch can work before a member reports READY: see readiness.h. */
#include <netinet/in.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/certificate/requirements.h"
#include "lib/health/query.h"
#include "lib/config/resolve.h"
#include "readiness.h"
#include "apply/service.h"

#define ASK_EVERY	(200 * NSEC_PER_MSEC)
/* A new Timeout setting must be at least MARGIN times our lowest measured request latency. */
#define MARGIN		4
/* Lowest TimeoutMax setting allowed, because scheduling alone may delay a process this long. */
#define TIMEOUT_MAX_MIN	(100 * NSEC_PER_MSEC)
#define TIMEOUT_LONG	(60 * NSEC_PER_SEC)
/* Tolerance in comparing clocks, because a voter's published clock reading may be this old. */
#define CLOCK_AGE	(2 * NSEC_PER_SEC)

#define not_ready(p, ...)	(snprintf((p)->err, sizeof((p)->err), __VA_ARGS__), -EAGAIN)
#define MS(ns)			((double)(ns) / NSEC_PER_MSEC)

static u64 distance(u64 a, u64 b)
{
	return max(a, b) - min(a, b);
}

int pbft_requirements_publish(struct pbft_node_config *p, const struct pbft_store *st)
{
	const struct pbft_log_head head = { .seq = st->used, .time = clock_ns(CLOCK_REALTIME) };
	union pbft_requirements more = { 0 };
	struct pbft_cert *s;
	int rc;

	more.version = cpu_to_le32(pbft_service_of(st)->version);
	more.supports = cpu_to_le32(PBFT_SUPPORTS_ENCRYPT);
	s = pbft_cert_new(pbft_cert_id(p->cluster, PBFT_REQUIREMENTS), &head, &more.digest,
			  pbft_store_service_name(st));
	rc = s ? pbft_cert_sign(s, p->self->id, p->key) : -ENOMEM;
	if (rc)
		snprintf(p->err, sizeof(p->err), "out of memory for a signature");
	rc = rc ?: pbft_node_publish(p, s);
	free(s);
	return rc;
}

/* ---- checking the next epoch's timeouts and ClockSkew ----------------------------------- */

void pbft_readiness_round_trip(struct pbft_readiness *r, u64 ns)
{
	r->round_trip = min(r->round_trip ?: U64_MAX, ns + 1);
}

void pbft_readiness_batch(struct pbft_readiness *r, u64 seq, u64 time)
{
	if (r->seq == seq)
		return;
	r->seq = seq;
	r->clock_offset = min(r->clock_offset ?: U64_MAX, distance(time, clock_ns(CLOCK_REALTIME)) + 1);
}

/*
 * Does @next lower the setting ClockSkew? Only a decrease has to pass the readiness checks, so that
 * an administrator can always raise it.
 */
static bool lowers_skew(const struct pbft_config *now, const struct pbft_config *next)
{
	return next->clock_skew && next->clock_skew < (now->clock_skew ?: U64_MAX);
}

bool pbft_readiness_needs_probe(const struct pbft_cluster *now, const struct pbft_cluster *next)
{
	return next->cfg.t_base < now->cfg.t_base || next->cfg.t_max < now->cfg.t_max ||
	       lowers_skew(&now->cfg, &next->cfg);
}

static int check_timers(const struct pbft_readiness *r, struct pbft_node_config *p,
			const struct pbft_cluster *next)
{
	const struct pbft_config *was = &p->cluster->cfg, *cfg = &next->cfg;
	const u64 delay = MARGIN * r->round_trip;
	/*
	 * The lowest ClockSkew setting that we accept. Our clock's offset from the batch timestamps
	 * counts twice, because two backups' clocks may be off in opposite directions.
	 */
	const u64 skew = delay + 2 * r->clock_offset;
	const u64 t_max = max_t(u64, MARGIN * delay, TIMEOUT_MAX_MIN);

	if (!pbft_readiness_needs_probe(p->cluster, next))
		return 0;
	if (!r->round_trip)
		return not_ready(p, "no operation has been answered, so the new timeouts cannot be checked against the measured latency");
	if (cfg->t_base < was->t_base && cfg->t_base < delay)
		return not_ready(p, "Timeout is too short: an operation takes %.3g ms here, so it must be at least %.3g ms",
				 MS(r->round_trip), MS(delay));
	if (cfg->t_max < was->t_max && cfg->t_max < t_max)
		return not_ready(p, "TimeoutMax is too short for a view change: it must be at least %.3g ms here",
				 MS(t_max));
	if (lowers_skew(was, cfg) && cfg->clock_skew < skew)
		return not_ready(p, "ClockSkew is too small: with the clocks and delays here it must be at least %.3g ms",
				 MS(skew));
	return 0;
}

/* ---- the network ------------------------------------------------------------------------ */

/* The largest UDP payload that the route to @node carries in one packet; U32_MAX: unknown. */
static u32 route_payload(const struct pbft_node *node)
{
	const bool v6 = node->endpoint.ss_family == AF_INET6;
	const int fd = socket(node->endpoint.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(int);
	struct sockaddr_storage to;
	int mtu = 0;

	if (fd < 0)
		return U32_MAX;
	if (pbft_node_address(node, PBFT_RESOLVE_NORMAL, &to) &&
	    !connect(fd, (const void *)&to, node->endpoint_len))
		getsockopt(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_MTU : IP_MTU, &mtu, &len);
	close(fd);
	return mtu ? mtu - (v6 ? 48u : 28u) : U32_MAX;
}

/*
 * Refuse a larger Mtu that needs IP fragmentation. Many networks drop fragments, and that would
 * show only after the epoch has begun.
 */
static int check_mtu(struct pbft_node_config *p, const struct pbft_cluster *next)
{
	for (u32 id = 0; next->mtu > p->cluster->mtu && id < next->n_replicas; id++) {
		const u32 payload = route_payload(&next->replicas[id]);

		if (next->mtu > payload)
			return not_ready(p, "Mtu is too large: the route to replica %u carries %u bytes without IP fragmentation",
					 id, payload);
	}
	return 0;
}

static int check_endpoints(const struct pbft_readiness *r, struct pbft_node_config *p,
			   const struct pbft_cluster *next)
{
	const struct pbft_voters *v = PBFT_VOTERS(&next->cfg);
	/* A NAT may not turn our own connection back to us. The others test our endpoint. */
	const struct pbft_node *self = pbft_cluster_member(next, p->sign_key);
	const u64 reached = (r->endpoints.reached | (self ? BIT_ULL(self->id) : 0)) &
			    pbft_all_voters(v);

	if (!pbft_is_quorum(v, reached))
		return not_ready(p, "no quorum answers by TCP at the endpoints of the new epoch; no answer from %s",
				 REPLICAS(pbft_all_voters(v) & ~reached));
	if (next->cfg.t_base > TIMEOUT_LONG && !(reached & 1))
		return not_ready(p, "the new epoch's first primary, replica 0, does not answer, and a view change would take too long because Timeout is above a minute");
	return 0;
}

/* ---- checking that we meet the requirements for a new voter ------------------------------ */

static bool has_version(const struct pbft_store *st, u32 version)
{
	const struct pbft_service_ops *now = st->opts.service, *next = st->opts.next_service;

	return version == (now ? now->version : 0) || (next && version == next->version);
}

static void receive_requirements(struct pbft_readiness *r, const struct pbft_cert *s,
				 const struct pbft_cluster *c, const struct pbft_store *st)
{
	const bool other = strcmp(s->text, pbft_store_service_name(st));
	union pbft_requirements more;
	u64 signers;

	if (pbft_cert_signers(s, c, &signers) || !signers)
		return;
	r->answered |= signers;
	memcpy(&more, s->digest, sizeof(more));
	r->other_version &= ~signers;
	if (!has_version(st, le32_to_cpu(more.version))) {
		r->other_version |= signers;
		r->version = le32_to_cpu(more.version);
	}
	r->other_service = other ? r->other_service | signers : r->other_service & ~signers;
	if (other)
		snprintf(r->service, sizeof(r->service), "%s", s->text);
	for_each_replica(id, signers) {
		r->state_bytes[id] = le64_to_cpu(s->seq);
		/*
		 * Skip this voter's clock reading if we have seen it before. Our clock has advanced
		 * since, so comparing it with the old reading would overstate the skew.
		 */
		if (r->clock[id] == le64_to_cpu(s->time))
			continue;
		if (r->clock[id])
			r->clock_is_current |= BIT_ULL(id);
		r->clock[id] = le64_to_cpu(s->time);
		r->clock_error[id] = distance(r->clock[id], clock_ns(CLOCK_REALTIME));
	}
}

/*
 * Does our clock differ by more than @skew from those of more than f voters? Up to f voters may
 * have a wrong clock, even in the crash model, and that must not prevent their replacement.
 */
static bool clock_is_off(const struct pbft_readiness *r, const struct pbft_voters *v, u64 among,
			 u64 skew)
{
	u64 differ = 0;

	for_each_replica(id, among)
		if (r->clock_error[id] > skew + CLOCK_AGE)
			differ |= BIT_ULL(id);
	return skew && pbft_has_survivor(v, differ);
}

/* Check that this machine can run the voters' service and state. */
static int check_requirements(const struct pbft_readiness *r, struct pbft_node_config *p,
			      const struct pbft_store *st, const struct pbft_cluster *next)
{
	const struct pbft_voters *v = PBFT_VOTERS(&p->cluster->cfg);
	const u64 bytes = pbft_honest_bound(v, r->answered, r->state_bytes);
	const u64 clock_error = pbft_honest_bound(v, r->clock_is_current, r->clock_error);
	struct statvfs fs;

	if (!pbft_is_quorum(v, r->requirements.reached & pbft_all_voters(v)))
		return not_ready(p, "too few voters have reported by TCP which service they run");
	if (pbft_has_honest(v, r->other_service))
		return not_ready(p, "the voters run the service %s, and this daemon runs %s: see --service",
				 r->service, pbft_store_service_name(st));
	if (pbft_has_honest(v, r->other_version))
		return not_ready(p, "the voters run version %u of the service, which this daemon lacks: see --service",
				 r->version);
	if (!statvfs(st->opts.dir, &fs) && fs.f_blocks &&
	    (u64)fs.f_bavail * fs.f_frsize + st->used < bytes)
		return not_ready(p, "too little disk space: the state has %llu MB, and the disk of %.200s has %llu MB free",
				 (unsigned long long)bytes >> 20, st->opts.dir,
				 (unsigned long long)fs.f_bavail * fs.f_frsize >> 20);
	if (clock_is_off(r, v, r->clock_is_current, next->cfg.clock_skew))
		return not_ready(p, "this machine's clock differs from the voters' by %llu s, which is more than ClockSkew in the cluster file allows",
				 (unsigned long long)(clock_error / NSEC_PER_SEC));
	/*
	 * The check above used only voters whose clock reading is known to be current, because we
	 * have seen it change. Repeat the check with all voters that answered. A failure now may be
	 * due to stale readings, so wait for new readings instead of blaming our clock. A voter
	 * publishes new readings once it has executed the request for the membership change.
	 */
	if (clock_is_off(r, v, r->answered, next->cfg.clock_skew))
		return not_ready(p, "too few voters have reported their current time");
	return 0;
}

/*
 * Test whether the kernel module accepts the configuration @next. A voter with a running instance
 * needs the test only if the setting Mac or Encrypt changes.
 */
static int check_module(struct pbft_readiness *r, struct pbft_node_config *p,
			const struct pbft_cluster *next)
{
	int rc = 0;

	if (!r->module_probed && (!pbft_is_voter(p) || strcmp(next->mac, p->cluster->mac) ||
				  next->encrypt != p->cluster->encrypt))
		rc = pbft_instance_probe(p, next);
	r->module_probed = !rc;
	return rc;
}

/* ---- running all checks ---------------------------------------------------------------- */

static void ask_peers(struct pbft_readiness *r, const struct pbft_node_config *p,
		      const struct pbft_store *st, const struct pbft_cluster *next, u64 now)
{
	const struct pbft_cert_id cert_id = pbft_cert_id(p->cluster, PBFT_REQUIREMENTS);
	struct pbft_cert *s;

	if (now - r->asked_at >= ASK_EVERY) {
		r->asked_at = now;
		pbft_cert_fetch_from(&r->endpoints, next, pbft_all_voters(PBFT_VOTERS(&next->cfg)),
				     cert_id, now);
		if (!pbft_is_voter(p))
			pbft_cert_fetch_all(&r->requirements, p->cluster, cert_id, now);
	}
	while ((s = pbft_cert_fetch_next(&r->endpoints, now)))
		free(s);
	while ((s = pbft_cert_fetch_next(&r->requirements, now))) {
		receive_requirements(r, s, p->cluster, st);
		free(s);
	}
}

int pbft_readiness_check(struct pbft_readiness *r, struct pbft_node_config *p, struct pbft_store *st,
			 const struct pbft_cluster *next, u64 now)
{
	ask_peers(r, p, st, next, now);
	return check_timers(r, p, next) ?: check_mtu(p, next) ?: check_module(r, p, next) ?:
	       (pbft_is_voter(p) ? 0 : check_requirements(r, p, st, next)) ?:
	       check_endpoints(r, p, next);
}

void pbft_readiness_end(struct pbft_readiness *r)
{
	pbft_cert_fetch_end(&r->endpoints);
	pbft_cert_fetch_end(&r->requirements);
	memset(r, 0, sizeof(*r));
}
