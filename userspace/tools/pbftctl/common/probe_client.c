// SPDX-License-Identifier: GPL-2.0
/* The parts of a probe that need a client's key: see probe.h. */
#include "libpbft/querier.h"
#include "probe.h"

static bool is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && *value;
}

bool probes_as_client(const char *name, struct login *l)
{
	return l->cluster_file ||
	       (!name && no_replica_here() &&
		(is_set("PBFT_CLUSTER") || pbft_find_cluster(NULL, "", l->error, sizeof(l->error))));
}

static int querier_failed(const struct probe *v, int rc)
{
	return failed(v->cmd, "cannot query the replicas with this key: %s", pbft_client_strerror(rc));
}

int probe_begin_as_client(struct probe *v, const struct command *cmd, const char *name,
			  struct login *l)
{
	int rc;

	memset(v, 0, sizeof(*v));
	v->cmd = cmd;
	v->began = now_ns();
	if (name)
		return usage_error(cmd, "NAME and -c exclude each other: the first asks through a replica on this machine, and the second as a client");
	if (!login_cluster(l, &v->file))
		return failed(cmd, "%s", l->error);
	if (!login_key(l) || !login_client(l, v->file, NULL, NULL))
		return login_failed(cmd, l);
	rc = pbft_querier_open(&v->querier, v->file, l->id, l->key);
	explicit_bzero(l->key, sizeof(l->key));
	v->cluster = v->file;
	v->s.n = v->file->n_replicas;
	return rc ? querier_failed(v, rc) : 0;
}

int probe_round_as_client(struct probe *v, bool until_all)
{
	const int rc = pbft_querier_round(v->querier, PROBE_ROUND, until_all);

	if (rc < 0)
		return querier_failed(v, rc);
	v->cluster = pbft_querier_cluster(v->querier);
	v->s = *pbft_querier_reports(v->querier);
	probe_count(v);
	if (rc) {
		memset(v->of, 0, sizeof(v->of));
		v->rounds = 0;
	}
	return 0;
}

const char *probe_silence(const struct probe *v)
{
	return pbft_querier_daemons(v->querier) ?
	       "Daemons answer by TCP, so the cluster has not begun, this client's key was revoked or rotated, or a firewall drops UDP." :
	       "They are all down or unreachable from here, or they do not know this client's key and cluster file.";
}

static void fetch_members(struct probe *v)
{
	static struct pbft_members_op op;
	struct pbft_members_fetch f = { 0 };
	int rc;

	do {
		void *result = NULL;
		u8 status;
		u32 len;

		rc = pbft_client_call(v->client, &op, pbft_members_fetch_op(&f, &v->members, &op),
				      PROBE_TIMEOUT, &status, &result, &len) ?:
		     pbft_members_fetch_result(&f, &v->members, result, len);
		free(result);
	} while (rc == -EAGAIN);
	free(f.bytes);
}

bool probe_connect(struct probe *v, struct login *l)
{
	if (!login_key(l) || !login_client(l, v->cluster, NULL, &v->client))
		return false;
	if (probe_has_admins(v))
		fetch_members(v);
	return true;
}

const struct pbft_cluster *probe_members(const struct probe *v)
{
	const struct pbft_cluster *now = v->members.now;

	return now && now->cfg.epoch == v->cluster->cfg.epoch ? now : NULL;
}
