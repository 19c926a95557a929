// SPDX-License-Identifier: GPL-2.0
#include <unistd.h>

#include "libpbft/querier.h"
#include "probe.h"

int probe_begin(struct probe *v, const struct command *cmd, const char *name)
{
	int rc = default_instance(cmd, &name);

	memset(v, 0, sizeof(*v));
	v->cmd = cmd;
	v->name = name;
	v->began = now_ns();
	rc = rc ?: open_replica(cmd, name, &v->nl) ?: get_instance(cmd, v->nl, name, &v->in);
	if (rc)
		return rc;
	v->cluster = &v->in->cluster;
	return probe_round(v);
}

void probe_count(struct probe *v)
{
	for (u32 i = 0; i < v->s.n; i++) {
		struct pbft_nl_seen *is = &v->s.seen[i].is;

		if (is->age > now_ns() - v->began)
			is->age = U64_MAX;
		if (is->age == U64_MAX || !is->authentic ||
		    REPORTED(&v->s, i, hdr.seq) == v->of[i].last_query)
			continue;
		v->of[i].last_query = REPORTED(&v->s, i, hdr.seq);
		if (!v->of[i].answers)
			v->of[i].first_view = REPORTED(&v->s, i, hdr.view);
		if (!v->of[i].answers++ || is->delay < v->of[i].delay)
			v->of[i].delay = is->delay;
	}
	v->rounds++;
	pbft_health_summarize(&v->s, v->cluster, &v->health);
}

int probe_round(struct probe *v)
{
	if (pbft_nl_health_query(v->nl, v->name, &v->s, true))
		return set_failed(v->cmd, v->nl, v->name);
	if (v->s.n != v->cluster->n_replicas)
		return failed(v->cmd, "%s was reconfigured meanwhile: try again", v->name);
	probe_count(v);
	return 0;
}

int probe_for(struct probe *v, u64 ns, bool until_all)
{
	const bool shown = isatty(STDERR_FILENO) && !wants_json;
	int rc = 0;

	for (u64 left = ns; !rc && left; left = v->rounds ? left - min_t(u64, left, PROBE_ROUND) : ns) {
		const u32 answered = hweight64(pbft_health_answered(&v->s));
		int len = 0;

		if (until_all && answered == v->s.n)
			break;
		if (shown)
			len = fprintf(stderr, "%u of %u replicas answer; %s left", answered, v->s.n,
				      duration_text(left).s);
		if (v->each_round)
			v->each_round(v);
		if (v->querier)
			rc = probe_round_as_client(v, until_all);
		else
			usleep(PROBE_ROUND / 1000);
		if (shown)
			fprintf(stderr, "\r%*s\r", len, "");
		if (!v->querier)
			rc = probe_round(v);
	}
	return rc;
}

void probe_end(struct probe *v)
{
	pbft_client_close(v->client);
	pbft_members_free(&v->members);
	pbft_nl_instance_free(v->in);
	pbft_nl_close(v->nl);
	pbft_querier_close(v->querier);
	pbft_cluster_close(v->file);
}

void add_unchecked(struct json_object *list, const char *code, const char *fmt, ...)
{
	struct json_object *o = json_object_new_object();
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	put_string(o, "code", code);
	put_string(o, "what", text);
	json_object_array_add(list, o);
}

void print_unchecked(const struct json_object *list)
{
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *o = json_object_array_get_idx(list, i);

		printf("Not checked: %s.\n", json_object_get_string(json_object_object_get(o, "what")));
	}
}
