// SPDX-License-Identifier: GPL-2.0
/* The table of all replicas, for pbftctl cluster and pbft-kv status. */
#include <inttypes.h>
#include <string.h>

#include "lib/util/clock.h"
#include "cli.h"

const char *member_state_name(u32 state)
{
	static const char *const names[] = {
		[PBFT_MEMBER_VOTING] = "voting",
		[PBFT_MEMBER_HEARD] = "heard",
		[PBFT_MEMBER_SILENT] = "silent",
		[PBFT_MEMBER_STOPPED] = "stopped",
		[PBFT_MEMBER_CUT_OFF] = "cut-off",
		[PBFT_MEMBER_DIFFERS] = "differs",
		[PBFT_MEMBER_MUTE] = "mute",
		[PBFT_MEMBER_NO_DAEMON] = "no-daemon",
		[PBFT_MEMBER_STUCK] = "stuck",
		[PBFT_MEMBER_FETCHING] = "fetching",
		[PBFT_MEMBER_VIEW_CHANGE] = "view-change",
	};

	return state <= PBFT_MEMBER_VIEW_CHANGE ? names[state] : "unknown";
}

static bool all_unreachable(const struct pbft_health *h)
{
	for (u32 i = 0; i < h->replicas; i++)
		if (h->member[i].state != PBFT_MEMBER_SILENT &&
		    h->member[i].state != PBFT_MEMBER_CUT_OFF)
			return false;
	return true;
}

void print_verdict(const struct pbft_health *h)
{
	if (all_unreachable(h)) {
		print_coloured(COLOUR_BAD, 0, "The cluster is down, or cannot be reached from here.");
		putchar('\n');
		return;
	}
	if (h->works)
		print_coloured(h->spare ? COLOUR_GOOD : COLOUR_WARNING, 0, "The cluster works:");
	else
		print_coloured(COLOUR_BAD, 0, "The cluster is stalled:");
	printf(" %u of %u replicas take part, ", h->taking_part, h->replicas);
	if (h->weight_total != h->replicas)
		printf("with a weight of %u of %u, ", h->weight_taking_part, h->weight_total);
	if (h->spare)
		printf("and it tolerates %u more failure%s.\n", h->spare, h->spare > 1 ? "s" : "");
	else if (h->works)
		printf("and it tolerates no more failure.\n");
	else if (h->weight_taking_part < h->weight_quorum)
		printf("and it needs %u.\n", h->weight_quorum);
	else
		printf("but nothing is committed.\n");
}

struct json_object *verdict_json(const struct pbft_health *h)
{
	struct json_object *o = json_object_new_object();

	put_string(o, "at", timestamp_text(clock_ns(CLOCK_REALTIME)).s);
	put_bool(o, "works", h->works);
	put_u64(o, "taking_part", h->taking_part);
	put_u64(o, "quorum", h->quorum);
	put_u64(o, "weight_taking_part", h->weight_taking_part);
	put_u64(o, "weight_quorum", h->weight_quorum);
	put_u64(o, "spare", h->spare);
	return o;
}

struct json_object *member_json(const struct pbft_health *h, u32 id)
{
	struct json_object *o = json_object_new_object();
	const struct pbft_member *m = &h->member[id];
	const u64 now = clock_ns(CLOCK_REALTIME);

	put_u64(o, "id", id);
	put_string(o, "endpoint", m->address);
	put_string(o, "state", member_state_name(m->state));
	if (m->heard != UINT64_MAX)
		put_string(o, "last_heard", timestamp_text(now - m->heard).s);
	if (!m->answered)
		return o;
	put_string(o, "since", timestamp_text(now - m->since).s);
	put_u64(o, "view", m->view);
	put_u64(o, "last_committed", m->committed);
	put_u64(o, "last_exec", m->executed);
	put_u64(o, "delay", m->delay);
	put_string(o, "version", m->release);
	put_bool(o, "kernel", m->kernel);
	put_u64(o, "flush", m->flush);
	if (m->state_limit) {
		put_u64(o, "state_bytes", m->state_bytes);
		put_u64(o, "state_limit", m->state_limit);
		put_u64(o, "disk_free", m->disk_free);
	}
	return o;
}

static void print_member(const struct pbft_health *h, u32 id, int width)
{
	const struct pbft_member *m = &h->member[id];
	const struct short_text none = { "-" };

	printf("%2u%c %-*s ", id, m->answered && m->view % h->replicas == id ? '*' : ' ', width,
	       m->address);
	print_coloured(m->state == PBFT_MEMBER_VOTING ? COLOUR_GOOD :
		       m->state == PBFT_MEMBER_HEARD ? COLOUR_WARNING : COLOUR_BAD,
		       11, member_state_name(m->state));
	printf(" %6s", (m->heard == UINT64_MAX ? none : duration_text(m->heard)).s);
	if (m->answered)
		printf(" %6s %4" PRIu64 " %9" PRIu64 " %6s %5s %5s %6s %s %s", duration_text(m->since).s,
		       m->view, m->executed, (m->delay ? duration_text(m->delay) : none).s,
		       (m->state_limit ? size_text(m->state_bytes) : none).s,
		       (m->state_limit ? size_text(m->disk_free) : none).s,
		       (m->flush ? duration_text(m->flush) : none).s, m->release,
		       m->kernel ? "kernel" : "user");
	putchar('\n');
}

static struct json_object *standby_json(const struct standby_row *s, u32 id)
{
	struct json_object *o = json_object_new_object();

	put_u64(o, "id", id);
	put_string(o, "endpoint", s->address);
	put_string(o, "state", s->answers ? "standby" : "silent");
	if (s->heard != UINT64_MAX)
		put_string(o, "last_heard", timestamp_text(clock_ns(CLOCK_REALTIME) - s->heard).s);
	if (s->answers)
		put_u64(o, "disk_free", s->disk_free);
	if (s->answers && s->release[0])
		put_string(o, "version", s->release);
	return o;
}

static void print_standby(const struct standby_row *s, u32 id, int width)
{
	printf("%2u  %-*s ", id, width, s->address);
	print_coloured(s->answers ? COLOUR_GOOD : COLOUR_BAD, 11, s->answers ? "standby" : "silent");
	printf(" %6s", s->heard == UINT64_MAX ? "-" : duration_text(s->heard).s);
	if (s->answers)
		printf(" %6s %4s %9s %6s %5s %5s %6s %s", "-", "-", "-", "-", "-",
		       size_text(s->disk_free).s, "-", s->release[0] ? s->release : "-");
	putchar('\n');
}

struct json_object *health_json(const struct pbft_health *h, const struct standby_row *standbys,
				u32 count)
{
	struct json_object *o = verdict_json(h), *list = json_object_new_array();

	put_json(o, "replicas", list);
	for (u32 i = 0; i < h->replicas; i++)
		json_object_array_add(list, member_json(h, i));
	if (standbys) {
		list = json_object_new_array();
		put_json(o, "standbys", list);
	}
	for (u32 i = 0; i < count; i++)
		json_object_array_add(list, standby_json(&standbys[i], h->replicas + i));
	return o;
}

void print_health_rows(const struct pbft_health *h, const struct standby_row *standbys, u32 count)
{
	size_t width = 0;

	for (u32 i = 0; i < h->replicas; i++)
		if (strlen(h->member[i].address) > width)
			width = strlen(h->member[i].address);
	for (u32 i = 0; i < count; i++)
		if (strlen(standbys[i].address) > width)
			width = strlen(standbys[i].address);
	printf("ID  %-*s STATE        HEARD  SINCE VIEW  EXECUTED  DELAY  DATA  FREE  FLUSH VERSION\n",
	       (int)width, "ADDRESS");
	for (u32 i = 0; i < h->replicas; i++)
		print_member(h, i, width);
	for (u32 i = 0; i < count; i++)
		print_standby(&standbys[i], h->replicas + i, width);
}

void print_health(const struct pbft_health *h, const struct standby_row *standbys, u32 count)
{
	if (wants_json) {
		print_json(health_json(h, standbys, count));
		return;
	}
	print_health_rows(h, standbys, count);
	print_verdict(h);
}
