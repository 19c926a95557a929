// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl syncconf and reload: apply a cluster file to a running instance, without needing its
 * private key. Clients and endpoints may change while the instance runs.
 */
#include <stdio.h>
#include <string.h>

#include "lib/util/default_paths.h"
#include "lib/config/resolve.h"
#include "lib/config/setting.h"
#include "tools/pbftctl/common/pbftctl.h"

static bool same_node(const struct pbft_node *a, const struct pbft_node *b)
{
	if (memcmp(a->public_key, b->public_key, sizeof(a->public_key)))
		return false;
	/* Ignore a client's endpoint, which is not configured but learned from its HELLO. */
	return a->id >= PBFT_CLIENT_ID_MIN ||
	       (a->endpoint_len == b->endpoint_len &&
		!memcmp(&a->endpoint, &b->endpoint, a->endpoint_len));
}

static void print_change(char sign, const char *what, u32 id)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, sign == '+' ? "added" : sign == '-' ? "removed" : "changed", what);
		put_u64(o, "id", id);
		print_json_line(o);
	} else {
		printf("%c %s %u\n", sign, what, id);
	}
}

/* Print the differences between two lists of nodes, both sorted by id. Return their number. */
static u32 diff_nodes(const char *what, const struct pbft_node *old, u32 n_old,
		      const struct pbft_node *new, u32 n_new)
{
	u32 i = 0, j = 0, changes = 0;

	while (i < n_old || j < n_new) {
		if (j == n_new || (i < n_old && old[i].id < new[j].id)) {
			print_change('-', what, old[i++].id);
			changes++;
		} else if (i == n_old || new[j].id < old[i].id) {
			print_change('+', what, new[j++].id);
			changes++;
		} else {
			if (!same_node(&old[i], &new[j])) {
				print_change('~', what, new[j].id);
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
	u32 changes = !!memcmp(old->cfg.weight, new->cfg.weight, sizeof(old->cfg.weight));

	for_each_setting(k)
		changes |= !(k->flags & PBFT_SF_ADMIN) && pbft_setting_changes(k, old, new);
	if (changes && wants_json)
		print_json_string("changed", "cluster");
	else if (changes)
		puts("~ cluster");
	return changes + diff_nodes("replica", old->replicas, old->n_replicas,
				    new->replicas, new->n_replicas) +
	       diff_nodes("client", old->clients, old->n_clients, new->clients,
			  new->n_clients);
}

/*
 * Replace the host names in @c by addresses, because the module knows only addresses. For this
 * replica itself, keep the address on which it listens now if @keep_listen is set, if its Endpoint
 * is a host name, or if it listens on a wildcard address.
 */
static void to_addresses(const struct command *cmd, struct pbft_cluster *c,
			 const struct pbft_nl_instance *in, bool keep_listen)
{
	const struct sockaddr_storage *listen = &in->cluster.replicas[in->st.self].endpoint;
	struct sockaddr_storage addr[PBFT_N_MAX];

	resolve_cluster(cmd, c);
	pbft_cluster_next_addresses(c, &in->cluster, addr);
	if (keep_listen || c->replicas[in->st.self].host[0] || pbft_address_is_wildcard(listen))
		addr[in->st.self] = *listen;
	for (u32 id = 0; id < c->n_replicas; id++) {
		c->replicas[id].endpoint = addr[id];
		c->replicas[id].host[0] = 0;
	}
}

static bool daemon_setting_differs(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	for_each_setting(k)
		if (!k->attr && !(k->flags & PBFT_SF_ADMIN) && pbft_setting_changes(k, a, b))
			return true;
	return false;
}

static int sync_to(const struct command *cmd, const char *name, struct pbft_cluster *c,
		   bool dry_run, bool keep_listen)
{
	struct pbft_nl_instance *in;
	struct pbft_nl_setup setup;
	struct pbft_nl *nl;
	char err[256];
	int rc;

	if (open_replica(cmd, name, &nl))
		return EXIT_FAILED;
	rc = get_instance(cmd, nl, name, &in);
	if (rc) {
		pbft_nl_close(nl);
		return rc;
	}
	to_addresses(cmd, c, in, keep_listen);
	pbft_cluster_inherit(&in->cluster, c);
	setup = (struct pbft_nl_setup){
		.cluster = c,
		.self = in->st.self,
		.service = in->service,
		.null_reply = in->null_reply,
	};
	if (c->n_admins || pbft_cluster_has_member_clients(&in->cluster)) {
		rc = failed(cmd, "%s: " PBFT_LIVE_TEXT, name);
	} else if (pbft_cluster_check_key_leak(&in->cluster, c, in->st.self, err, sizeof(err))) {
		rc = failed(cmd, "%s: %s", name, err);
	} else if (diff(&in->cluster, c)) {
		/*
		 * Normally the module checks whether the change is allowed. We must check it
		 * ourselves in a dry run, which sends the module nothing. We must also do so if
		 * a setting changes that the module does not know.
		 */
		if ((dry_run || daemon_setting_differs(&in->cluster, c)) &&
		    in->st.state != PBFT_STATE_DOWN &&
		    pbft_cluster_check_reload(&in->cluster, c, in->st.self, err, sizeof(err)))
			rc = failed(cmd, "%s: %s", name, err);
		else if (!dry_run && pbft_nl_set(nl, name, &setup))
			rc = set_failed(cmd, nl, name);
	}
	pbft_nl_instance_free(in);
	pbft_nl_close(nl);
	return rc;
}

/* Apply the cluster file @path to instance @name. If @path is NULL, use its default file. */
static int sync_file(const struct command *cmd, const char *name, const char *path, bool dry_run,
		     bool keep_listen)
{
	struct pbft_cluster c;
	int rc;

	path = path ?: instance_file(cmd, name, "conf", cmd == &cmd_reload ?
				     "cluster file (\"pbftctl syncconf\" takes its path)" : "CLUSTERFILE");
	if (!path)
		return EXIT_USAGE;
	if (load_cluster(cmd, &c, path))
		return EXIT_FAILED;
	rc = sync_to(cmd, name, &c, dry_run, keep_listen);
	pbft_cluster_free(&c);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	bool dry_run = false, keep_listen = false;
	const struct opt opts[] = {
		{ .name = "dry-run", .flag = &dry_run },
		{ .name = "keep-listen", .flag = &keep_listen },
	};
	const char *pos[2] = { 0 };

	return parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), pos, 1, 2) ?:
	       sync_file(cmd, pos[0], pos[1], dry_run, keep_listen);
}

static int run_reload(const struct command *cmd, int argc, char **argv)
{
	struct pbft_nl_instance *was = NULL, *is = NULL;
	struct pbft_nl *nl = NULL;
	const char *name = NULL;
	int rc = parse_args(cmd, argc, argv, NULL, 0, &name, 0, 1) ?: default_instance(cmd, &name);

	if (rc || !control_path(name))
		return rc ?: sync_file(cmd, name, NULL, false, true);
	rc = open_replica(cmd, name, &nl) ?: get_instance(cmd, nl, name, &was);
	if (!rc)
		rc = pbft_nl_reload(nl, name) ? set_failed(cmd, nl, name) :
						get_instance(cmd, nl, name, &is);
	if (!rc)
		diff(&was->cluster, &is->cluster);
	pbft_nl_instance_free(was);
	pbft_nl_instance_free(is);
	pbft_nl_close(nl);
	return rc;
}

const struct command cmd_reload = {
	.name = "reload",
	.args = "[NAME]",
	.summary = "Make a replica reload its changed cluster file.",
	.help =
	"A userspace replica reads the file that it was started with, as after SIGHUP. For\n"
	"a kernel instance, the file is " PBFT_CONF_DIR "/NAME.conf.\n"
	"The changes are applied in the same way as by pbftctl syncconf.\n",
	.run = run_reload,
};

const struct command cmd_syncconf = {
	.name = "syncconf",
	.args = "NAME [CLUSTERFILE] [--dry-run] [--keep-listen]",
	.summary = "Apply changed clients and endpoints to a running instance.",
	.help =
	"  CLUSTERFILE  default: " PBFT_CONF_DIR "/NAME.conf\n"
	"  --dry-run    only print what would change, and fail if it would be refused\n"
	"  --keep-listen  ignore the replica's own Endpoint; use this for an instance\n"
	"                 configured with --listen\n"
	"Prints a line for each change: + added, - removed, ~ changed. If any change cannot be\n"
	"applied while the replica is running, none is applied.\n",
	.run = run,
};
