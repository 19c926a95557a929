// SPDX-License-Identifier: GPL-2.0
#include <dirent.h>
#include <linux/kernel.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "metrics.h"

/* Upper bound of the first latency bucket. Each further bucket doubles it. */
#define FIRST_BUCKET	(NSEC_PER_MSEC / 2)

void latencies_add(struct latencies *l, u64 ns)
{
	u32 bucket = 0;

	while (bucket < LATENCY_BUCKETS && ns > FIRST_BUCKET << bucket)
		bucket++;
	l->count[bucket]++;
	l->sum += ns;
}

void metrics_describe(struct buf *out, const char *prefix, const char *name, const char *type,
		      const char *help)
{
	buf_printf(out, "# HELP %s%s %s\n# TYPE %s%s %s\n", prefix, name, help, prefix, name, type);
}

static const char *type_of(const char *name)
{
	return strstr(name, "_total") ? "counter" : "gauge";
}

void metrics_add(struct buf *out, const char *prefix, const char *name, u64 value, const char *help)
{
	metrics_describe(out, prefix, name, type_of(name), help);
	buf_printf(out, "%s%s %llu\n", prefix, name, (unsigned long long)value);
}

void metrics_add_latencies(struct buf *out, const char *prefix, const struct latencies *l,
			   const char *help)
{
	static const char name[] = "request_duration_seconds";
	unsigned long long count = 0;

	metrics_describe(out, prefix, name, "histogram", help);
	for (u32 i = 0; i < LATENCY_BUCKETS; i++) {
		count += l->count[i];
		buf_printf(out, "%s%s_bucket{le=\"%g\"} %llu\n", prefix, name,
			   (double)(FIRST_BUCKET << i) / NSEC_PER_SEC, count);
	}
	count += l->count[LATENCY_BUCKETS];
	buf_printf(out, "%s%s_bucket{le=\"+Inf\"} %llu\n", prefix, name, count);
	buf_printf(out, "%s%s_sum %.6f\n", prefix, name, (double)l->sum / NSEC_PER_SEC);
	buf_printf(out, "%s%s_count %llu\n", prefix, name, count);
}

/* A machine is a host name or an address, and so has no character that a label must escape. */
static void add_standings(struct buf *out, const struct pbft_client *client)
{
	static const struct { const char *name, *help; } metrics[] = {
		{ "compared_replies_total", "Replies of the replica that could be compared with the others'." },
		{ "wrong_replies_total", "Replies that prove the replica faulty." },
		{ "incomparable", "1 while the replica's replies are withheld or cannot be compared." },
	};
	struct pbft_standing s;

	for (u32 m = 0; m < ARRAY_SIZE(metrics); m++) {
		metrics_describe(out, "pbft_client_", metrics[m].name, type_of(metrics[m].name), metrics[m].help);
		for (u32 id = 0; !pbft_client_standing(client, id, &s, sizeof(s)); id++) {
			const unsigned long long values[] = { s.compared, s.wrong, s.incomparable };

			buf_printf(out, "pbft_client_%s{replica=\"%u\",machine=\"%s\"} %llu\n", metrics[m].name,
				   id, s.machine, values[m]);
		}
	}
}

void metrics_add_client(struct buf *out, const char *prefix, const struct monitor *m)
{
	struct pbft_client_stats stats = { 0 };

	pbft_client_stats(m->client, &stats);
	metrics_add(out, prefix, "cluster_up", cluster_is_up(m), "1 if the cluster answers.");
	metrics_add(out, prefix, "key_refused",
		    m->revoked || (cluster_lacks_quorum(m) && pbft_client_ignored(m->client)),
		    "1 if the replicas run, but refuse or ignore the gateway's key.");
	metrics_add(out, prefix, "retransmits_total", stats.retransmits,
		    "Operations sent to the replicas again.");
	metrics_add(out, prefix, "bad_replies_total", stats.replies_bad,
		    "Replies of replicas that were invalid or contradicted the others.");
	add_standings(out, m->client);
}

static void add_usage(struct buf *out, const char *name, double value, const char *help)
{
	metrics_describe(out, "process_", name, type_of(name), help);
	buf_printf(out, "process_%s %.15g\n", name, value);
}

static void add_memory(struct buf *out)
{
	FILE *f = fopen("/proc/self/statm", "re");
	double size, resident;

	if (!f)
		return;
	if (fscanf(f, "%lf %lf", &size, &resident) == 2) {
		add_usage(out, "virtual_memory_bytes", size * getpagesize(), "Mapped memory.");
		add_usage(out, "resident_memory_bytes", resident * getpagesize(), "Resident memory.");
	}
	fclose(f);
}

static void add_descriptors(struct buf *out)
{
	DIR *dir = opendir("/proc/self/fd");
	int count = -3;		/* without ".", ".." and @dir */
	struct rlimit limit;

	if (!getrlimit(RLIMIT_NOFILE, &limit))
		add_usage(out, "max_fds", limit.rlim_cur, "The limit on open descriptors.");
	if (!dir)
		return;
	while (readdir(dir))
		count++;
	closedir(dir);
	add_usage(out, "open_fds", count, "Open descriptors.");
}

/* These have the names that the client libraries of Prometheus give them. */
void metrics_add_process(struct buf *out, time_t started)
{
	add_usage(out, "cpu_seconds_total", (double)clock() / CLOCKS_PER_SEC, "Processor time.");
	add_usage(out, "start_time_seconds", started, "The start, in seconds since 1970.");
	add_memory(out);
	add_descriptors(out);
}
