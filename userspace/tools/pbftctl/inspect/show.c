// SPDX-License-Identifier: GPL-2.0
/* pbftctl show: prints the status of the replicas on this machine. */
#include <inttypes.h>
#include <stdio.h>

#include "lib/config/setting.h"
#include "lib/journal/file.h"
#include "lib/util/hex.h"
#include "tools/pbftctl/common/pbftctl.h"

/* ---- text output --------------------------------------------------------- */

static void print_counters(const struct pbft_nl_counters *cs, const char *indent)
{
	const char *sep = indent;

	for (u32 i = 0; i < cs->count; i++) {
		if (!cs->c[i].value)
			continue;
		printf("%s%s %" PRIu64, sep, cs->c[i].name, cs->c[i].value);
		sep = ", ";
	}
	if (sep != indent)
		putchar('\n');
}

static void print_node(const struct pbft_nl_instance *in,
		       const struct pbft_node *n, const char *what)
{
	char key[PBFT_KEY_TEXT_LEN + 1], endpoint[PBFT_ENDPOINT_TEXT_LEN];
	const struct pbft_nl_peer *p = peer_of(in, n->id);

	pbft_key_to_text(key, n->public_key);
	printf("  %s %u: %s", what, n->id, key);
	if (n->endpoint.ss_family) {
		pbft_endpoint_to_text(endpoint, &n->endpoint);
		printf(" %s", endpoint);
	}
	if (n->id < PBFT_N_MAX && pbft_weighted(PBFT_VOTERS(&in->cluster.cfg)))
		printf(" weight %u", in->cluster.cfg.weight[n->id] ?: 1);
	if (p && p->key_id)
		printf(" generation %u", p->key_id);
	putchar('\n');
	if (p)
		print_counters(&p->counters, "    ");
}

static void print_journal(const struct pbft_nl_journal *j)
{
	printf("  journal %s", pbft_journal_mode_name(j->mode));
	if (j->mode != PBFT_JOURNAL_NONE)
		printf(", %" PRIu64 " of %" PRIu64 " bytes used, records %" PRIu64
		       " frames %" PRIu64 " flushes %" PRIu64 " bytes %" PRIu64
		       " compactions %" PRIu64 " replayed %" PRIu64,
		       (u64)j->used, (u64)j->size, (u64)j->records, (u64)j->frames,
		       (u64)j->syncs, (u64)j->bytes, (u64)j->compactions,
		       (u64)j->replayed);
	print_flags(stdout, journal_flags, j->flags);
	putchar('\n');
}

static void print_instance(const struct pbft_nl_instance *in, const struct pbft_diagnosis *why)
{
	const struct pbft_cluster *c = &in->cluster;
	char key[PBFT_KEY_TEXT_LEN + 1], digest[2 * PBFT_DIGEST_LEN + 1];

	pbft_key_to_text(key, in->public_key);
	printf("instance %s: ", in->st.name);
	print_status_line(stdout, &in->st);
	print_stall_reason(stdout, "\n  ", &in->st, why);
	printf("\n  cluster 0x%016" PRIx64 " epoch %u: replica %u of %u, %s\n",
	       c->cfg.cluster, c->cfg.epoch, in->st.self, c->cfg.n, SURVIVED(&c->cfg));
	if (c->cfg.crash_only)
		printf("  FaultModel = crash: one replica that is taken over, or computes wrongly, can falsify all data\n");
	printf("  public key %s, generation %u\n", key, in->st.key_id);
	if (in->service == PBFT_SERVICE_NULL)
		printf("  service null, replies of %u bytes\n", in->null_reply);
	if (in->st.checkpoint) {
		pbft_to_hex(digest, in->st.checkpoint_digest, PBFT_DIGEST_LEN);
		printf("  checkpoint %" PRIu64 " state %s\n",
		       (u64)in->st.checkpoint, digest);
	}
	if (in->st.state != PBFT_STATE_DOWN)
		print_journal(&in->journal);
	if (in->st.recovery.state != PBFT_RECOVERY_NONE) {
		printf("  ");
		print_recovery(stdout, &in->st);
		putchar('\n');
	}
	printf("  requests pending %u, memory %" PRIu64 " bytes\n",
	       in->st.pending, (u64)in->st.memory);
	print_counters(&in->counters, "  ");
	for (u32 i = 0; i < c->n_replicas; i++)
		print_node(in, &c->replicas[i], "replica");
	for (u32 i = 0; i < c->n_clients; i++)
		print_node(in, &c->clients[i], "client");
}

/* ---- JSON output ------------------------------------------------------------ */

static struct json_object *node_json(const struct pbft_nl_instance *in,
				     const struct pbft_node *n)
{
	const struct pbft_nl_peer *p = peer_of(in, n->id);
	char key[PBFT_KEY_TEXT_LEN + 1], endpoint[PBFT_ENDPOINT_TEXT_LEN];
	struct json_object *o = json_object_new_object();

	put_u64(o, "id", n->id);
	if (n->id < PBFT_N_MAX)
		put_u64(o, "weight", in->cluster.cfg.weight[n->id] ?: 1);
	pbft_key_to_text(key, n->public_key);
	put_string(o, "public_key", key);
	if (n->endpoint.ss_family) {
		pbft_endpoint_to_text(endpoint, &n->endpoint);
		put_string(o, "endpoint", endpoint);
	}
	if (p) {
		put_u64(o, "generation", p->key_id);
		put_json(o, "counters", counters_json(&p->counters));
	}
	return o;
}

static struct json_object *nodes_json(const struct pbft_nl_instance *in,
				      const struct pbft_node *nodes, u32 count)
{
	struct json_object *list = json_object_new_array();

	for (u32 i = 0; i < count; i++)
		json_object_array_add(list, node_json(in, &nodes[i]));
	return list;
}

static struct json_object *config_json(const struct pbft_nl_instance *in)
{
	struct json_object *o = json_object_new_object();
	char text[PBFT_VALUE_TEXT_LEN];

	for_each_setting(k) {
		if (!k->json)
			continue;
		/* The id is a string, because programs that read numbers as doubles would lose bits. */
		if (k->kind == PBFT_VALUE_ID || k->kind == PBFT_VALUE_MODEL || k->kind == PBFT_VALUE_MAC)
			put_string(o, k->json, pbft_setting_text(text, k, &in->cluster));
		else
			put_u64(o, k->json, pbft_setting_value(k, &in->cluster));
	}
	put_string(o, "service", in->service == PBFT_SERVICE_NULL ? "null" :
		   "daemon");
	put_u64(o, "null_reply", in->null_reply);
	return o;
}

static struct json_object *put_nodes(struct json_object *o, const struct pbft_nl_instance *in)
{
	put_json(o, "replicas", nodes_json(in, in->cluster.replicas, in->cluster.n_replicas));
	put_json(o, "clients", nodes_json(in, in->cluster.clients, in->cluster.n_clients));
	return o;
}

struct json_object *cluster_json(const struct pbft_cluster *c)
{
	const struct pbft_nl_instance bare = { .cluster = *c };
	struct json_object *o = config_json(&bare);

	/* Remove the fields that only an instance has, and a cluster file does not. */
	json_object_object_del(o, "service");
	json_object_object_del(o, "null_reply");
	put_u64(o, "quorum", PBFT_VOTERS(&c->cfg)->quorum);
	return put_nodes(o, &bare);
}

static struct json_object *instance_json(const struct pbft_nl_instance *in,
					 const struct pbft_diagnosis *why)
{
	struct json_object *o = replica_json(in, why);
	char key[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(key, in->public_key);
	put_string(o, "public_key", key);
	put_json(o, "config", config_json(in));
	return put_nodes(o, in);
}

/* Print the instances in the list @in. @name is the command's argument, or NULL if it had none. */
static void print_list(const struct pbft_nl_instance *in, const char *name)
{
	struct json_object *all = wants_json ? json_object_new_array() : NULL;
	struct pbft_diagnosis why;

	for (; in; in = in->next) {
		/*
		 * Request new health reports only if no daemon is attached, because an attached
		 * daemon requests them itself.
		 */
		query_stall_reason(name ?: in->st.name, &in->st, !(in->st.flags & PBFT_F_BOUND),
				   &why);
		if (wants_json)
			json_object_array_add(all, instance_json(in, &why));
		else
			print_instance(in, &why);
	}
	if (wants_json)
		print_json(all);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct pbft_nl_instance *list;
	struct pbft_nl *nl = NULL;
	const char *name = NULL;
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 0, 1))
		return EXIT_USAGE;
	if (name)
		rc = open_replica(cmd, name, &nl) ?: get_instance(cmd, nl, name, &list);
	else
		rc = get_all(cmd, &list);
	pbft_nl_close(nl);
	if (rc)
		return rc;
	print_list(list, name);
	pbft_nl_instance_free(list);
	return EXIT_OK;
}

const struct command cmd_show = {
	.name = "show",
	.args = "[NAME] [--json]",
	.summary = "Show the state, configuration and counters of one or all instances.",
	.help =
	"  --json  print a JSON array of instances, with times in nanoseconds\n",
	.run = run,
};
