// SPDX-License-Identifier: GPL-2.0
/* pbftctl top: prints the measurements of one interval as tables or as JSON. */
#include <inttypes.h>

#include "top.h"

/* Screen rows that the output needs in addition to one row per node. */
#define FIXED_ROWS	(9 + PBFT_PHASES)
#define SHARE_ROWS	4	/* at most so many roles are shown */

static u64 samples(const struct pbft_nl_times *t)
{
	u64 count = 0;

	for (u32 i = 0; i < PBFT_TIMES_BUCKETS; i++)
		count += t->count[i];
	return count;
}

/* Return the upper bound, in ns, of the bucket that contains the percentile. */
static u64 percentile(const struct pbft_nl_times *t, u32 percent)
{
	const u64 all = samples(t);
	u64 count = 0;
	u32 i = 0;

	while (i < PBFT_TIMES_BUCKETS - 1 && 100 * (count += t->count[i]) < percent * all)
		i++;
	return 1000ull << i;
}

static void print_phases(const struct top_frame *f)
{
	printf("\nPHASE    SAMPLES    MEAN  HALF WITHIN  99%% WITHIN\n");
	for (u32 i = 0; i < PBFT_PHASES; i++) {
		const struct pbft_nl_times *t = &f->times[i];

		printf("%-8s %7s", pbft_phase_name(i), count_text(samples(t)).s);
		if (samples(t))
			printf(" %7s %12s %11s", duration_text(t->sum / samples(t)).s,
			       duration_text(percentile(t, 50)).s,
			       duration_text(percentile(t, 99)).s);
		putchar('\n');
	}
}

static void print_node(const struct top_node *n)
{
	printf("%10u %-23.23s %6s %6s", n->id, n->address, count_text(n->rate).s, count_text(n->total).s);
}

static double part_of(const struct top_frame *f, u64 time)
{
	return (double)min(time, f->interval) / f->interval;
}

static void print_shares(const struct top_frame *f, u32 count)
{
	printf("\nROLE                              SHARE  HELD BACK: ORDERED  READS\n");
	for (const struct pbft_share_report *s = f->shares.of; s < f->shares.of + count; s++)
		printf("%-32s %5u%% %18.0f%% %5.0f%%\n", s->role, s->percent, 100 * part_of(f, s->ordered),
		       100 * part_of(f, s->reads));
}

void top_print(const struct top_frame *f, u32 rows)
{
	const u32 shares = min_t(u32, f->shares.count, SHARE_ROWS);
	const u32 fixed = FIXED_ROWS + (shares ? shares + 2 : 0);
	const u32 free_rows = max(rows, fixed + 2) - fixed;
	const u32 kept = min(f->n_clients, free_rows / 2),
		  replicas = min(f->n_replicas, free_rows - kept);

	printf("%.12s: replica %u, view %" PRIu64 ", %u waiting, %s\n", f->st->name, f->st->self,
	       (u64)f->st->view, f->st->pending, timestamp_text(clock_ns(CLOCK_REALTIME)).s);
	print_verdict(f->health);
	printf("Per second:");
	for (u32 i = 0; i < TOP_RATES; i++)
		printf("%s %s %s", i ? "," : "", count_text(f->rates[i].rate).s, f->rates[i].name);
	putchar('\n');
	print_phases(f);
	if (shares)
		print_shares(f, shares);
	printf("\n   REPLICA ADDRESS                  MSG/S  TOTAL STATE        DELAY    EXECUTED\n");
	for (u32 i = 0; i < replicas; i++) {
		const struct pbft_member *m = &f->health->member[f->replicas[i].id];

		print_node(&f->replicas[i]);
		printf(" %-11s", member_state_name(m->state));
		if (m->answered)
			printf(" %6s %11" PRIu64, m->delay ? duration_text(m->delay).s : "-", m->executed);
		putchar('\n');
	}
	printf("\n    CLIENT ADDRESS                  MSG/S  TOTAL\n");
	for (u32 i = 0; i < min(f->n_clients, free_rows - replicas); i++) {
		print_node(&f->clients[i]);
		printf("%s%.30s\n", f->clients[i].name[0] ? " " : "", f->clients[i].name);
	}
}

static struct json_object *nodes_json(const struct top_frame *f, const struct top_node *n, u32 count)
{
	struct json_object *list = json_object_new_array(), *o;

	for (; count--; n++) {
		o = n->id < PBFT_N_MAX ? member_json(f->health, n->id) : json_object_new_object();
		put_u64(o, "id", n->id);
		if (n->name[0])
			put_string(o, "name", n->name);
		put_string(o, "endpoint", n->address);
		put_json(o, "rate", json_object_new_double(n->rate));
		put_u64(o, "total", n->total);
		json_object_array_add(list, o);
	}
	return list;
}

static struct json_object *shares_json(const struct top_frame *f)
{
	struct json_object *list = json_object_new_array();

	for (const struct pbft_share_report *s = f->shares.of; s < f->shares.of + f->shares.count; s++) {
		struct json_object *o = json_object_new_object();

		put_string(o, "role", s->role);
		put_u64(o, "share", s->percent);
		put_json(o, "held_ordered", json_object_new_double(part_of(f, s->ordered)));
		put_json(o, "held_reads", json_object_new_double(part_of(f, s->reads)));
		json_object_array_add(list, o);
	}
	return list;
}

void top_print_json(const struct top_frame *f)
{
	struct json_object *all = verdict_json(f->health), *o;
	struct json_object *rates = json_object_new_object(), *phases = json_object_new_object();

	put_u64(all, "self", f->st->self);
	put_u64(all, "interval", f->interval);
	for (u32 i = 0; i < TOP_RATES; i++)
		put_json(rates, f->rates[i].name, json_object_new_double(f->rates[i].rate));
	for (u32 i = 0; i < PBFT_PHASES; i++) {
		const struct pbft_nl_times *t = &f->times[i];

		o = json_object_new_object();
		put_json(phases, pbft_phase_name(i), o);
		put_u64(o, "samples", samples(t));
		if (!samples(t))
			continue;
		put_u64(o, "mean", t->sum / samples(t));
		put_u64(o, "p50", percentile(t, 50));
		put_u64(o, "p99", percentile(t, 99));
	}
	put_json(all, "rates", rates);
	put_json(all, "phases", phases);
	put_json(all, "replicas", nodes_json(f, f->replicas, f->n_replicas));
	put_json(all, "clients", nodes_json(f, f->clients, f->n_clients));
	put_json(all, "shares", shares_json(f));
	print_json_line(all);
}
