// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl syncconf: bring a running instance to what a cluster file says,
 * without its private key: clients and endpoints may change while it runs.
 */
#include <stdio.h>
#include <string.h>

#include "libpbft/places.h"
#include "pbftctl.h"

static bool same_node(const struct pbft_node *a, const struct pbft_node *b)
{
	if (memcmp(a->public_key, b->public_key, sizeof(a->public_key)))
		return false;
	/* a client's is not configured: it is where it was last heard from */
	return a->id >= PBFT_CLIENT_ID_MIN ||
	       (a->endpoint_len == b->endpoint_len &&
		!memcmp(&a->endpoint, &b->endpoint, a->endpoint_len));
}

/* Both lists ascend by id. */
static u32 diff_nodes(const char *what, const struct pbft_node *old, u32 n_old,
		      const struct pbft_node *new, u32 n_new)
{
	u32 i = 0, j = 0, changes = 0;

	while (i < n_old || j < n_new) {
		if (j == n_new || (i < n_old && old[i].id < new[j].id)) {
			printf("- %s %u\n", what, old[i++].id);
			changes++;
		} else if (i == n_old || new[j].id < old[i].id) {
			printf("+ %s %u\n", what, new[j++].id);
			changes++;
		} else {
			if (!same_node(&old[i], &new[j])) {
				printf("~ %s %u\n", what, new[j].id);
				changes++;
			}
			i++;
			j++;
		}
	}
	return changes;
}

static u32 diff(const struct pbft_cluster *old, const struct pbft_cluster *new)
{
	/* all but the lists of nodes, compared as they would be printed */
	struct pbft_cluster a = *old, b = *new;
	char *x = NULL, *y = NULL;
	size_t xl = 0, yl = 0;
	u32 changes = 0;
	FILE *f;

	a.n_replicas = 0;
	b.n_replicas = 0;
	a.n_clients = 0;
	b.n_clients = 0;
	f = open_memstream(&x, &xl);
	if (f) {
		pbft_cluster_print(f, &a);
		fclose(f);
	}
	f = open_memstream(&y, &yl);
	if (f) {
		pbft_cluster_print(f, &b);
		fclose(f);
	}
	if (!x || !y || strcmp(x, y)) {
		printf("~ cluster\n");
		changes++;
	}
	free(x);
	free(y);
	return changes + diff_nodes("replica", old->replicas, old->n_replicas,
				    new->replicas, new->n_replicas) +
	       diff_nodes("client", old->clients, old->n_clients, new->clients,
			  new->n_clients);
}

/* ---- what the kernel will not have ----------------------------------------------- */

/* As the kernel names them, in its order. */
static const struct {
	const char *name;
	size_t offset, size;
} fixed[] = {
#define FIXED(field, name) \
	{ name, offsetof(struct pbft_cluster, field), sizeof(((struct pbft_cluster *)0)->field) }
	FIXED(cfg.f, "the number of faults"),
	FIXED(mtu, "the MTU"),
	FIXED(cfg.k, "the checkpoint interval"),
	FIXED(cfg.l, "the window"),
	FIXED(cfg.pipeline, "the pipeline"),
	FIXED(cfg.batch_max, "the batch limit"),
	FIXED(cfg.batch_bytes, "the batch size"),
	FIXED(cfg.inline_max, "the inline limit"),
	FIXED(cfg.t_base, "the timeout"),
	FIXED(cfg.t_max, "the largest timeout"),
	FIXED(cfg.t_status, "the status interval"),
	FIXED(cfg.t_heartbeat, "the heartbeat"),
	FIXED(cfg.clock_skew, "the clock skew"),
	FIXED(recovery, "the recovery interval"),
	FIXED(cfg.read_only, "the read-only path"),
	FIXED(n_replicas, "the number of replicas"),
};

/* The first replica whose keys would be others; they depend on more than its public one. */
static u32 new_keys(const struct pbft_cluster *old, const struct pbft_cluster *new)
{
	u32 i;

	if (old->cfg.cluster != new->cfg.cluster || old->cfg.epoch != new->cfg.epoch ||
	    strcmp(old->mac, new->mac))
		return 0;
	for (i = 0; i < new->n_replicas; i++)
		if (memcmp(old->replicas[i].public_key, new->replicas[i].public_key, 32))
			break;
	return i;
}

/* What would be refused because the instance is up; NULL: nothing. */
static const char *refused(const struct pbft_nl_instance *in, const struct pbft_cluster *new)
{
	const struct pbft_cluster *old = &in->cluster;
	const struct pbft_node *a = &old->replicas[in->st.self], *b = &new->replicas[in->st.self];
	static char keys[40];
	u32 other;

	if (in->st.state != PBFT_STATE_UP)
		return NULL;
	other = new_keys(old, new);
	if (other < new->n_replicas) {
		snprintf(keys, sizeof(keys), "replica %u: its keys", other);
		return keys;
	}
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		if (memcmp((const char *)old + fixed[i].offset,
			   (const char *)new + fixed[i].offset, fixed[i].size))
			return fixed[i].name;
	if (a->endpoint_len != b->endpoint_len || memcmp(&a->endpoint, &b->endpoint, a->endpoint_len))
		return "our own endpoint";
	return NULL;
}

static int sync_to(const struct command *cmd, const char *name,
		   const struct pbft_cluster *c, bool dry_run)
{
	struct pbft_nl_instance *in;
	struct pbft_nl_setup setup;
	struct pbft_nl *nl;
	const char *what;
	int rc;

	if (open_netlink(cmd, &nl))
		return EXIT_FAILED;
	rc = get_instance(cmd, nl, name, &in);
	if (rc) {
		pbft_nl_close(nl);
		return rc;
	}
	setup = (struct pbft_nl_setup){
		.cluster = c,
		.self = in->st.self,
		.service = in->service,
		.null_reply = in->null_reply,
	};
	if (diff(&in->cluster, c)) {
		what = dry_run ? refused(in, c) : NULL;
		if (what)
			rc = failed(cmd, "%s: %s cannot change while up: bring it down first", name, what);
		if (!dry_run && pbft_nl_set(nl, name, &setup))
			rc = set_failed(cmd, nl, name);
	}
	pbft_nl_instance_free(in);
	pbft_nl_close(nl);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	bool dry_run = false;
	const struct opt opts[] = { { .name = "dry-run", .flag = &dry_run } };
	const char *pos[2] = { 0 };
	struct pbft_cluster c;
	int rc;

	if (parse_args(cmd, argc, argv, opts, 1, pos, 1, 2))
		return EXIT_USAGE;
	if (!pos[1])
		pos[1] = instance_file(cmd, pos[0], "conf", "CLUSTERFILE");
	if (!pos[1])
		return EXIT_USAGE;
	if (load_cluster(cmd, &c, pos[1]))
		return EXIT_FAILED;
	rc = sync_to(cmd, pos[0], &c, dry_run);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_syncconf = {
	.name = "syncconf",
	.args = "NAME [CLUSTERFILE] [--dry-run]",
	.summary = "Apply changed clients and endpoints to a running instance.",
	.help =
	"  CLUSTERFILE  default: " PBFT_CONF_DIR "/NAME.conf\n"
	"  --dry-run    only print what would change, and fail if the kernel would refuse it\n"
	"Prints a line for each change: + added, - removed, ~ changed. The kernel\n"
	"refuses, wholly, a change that a running instance cannot take.\n",
	.run = run,
};
