// SPDX-License-Identifier: GPL-2.0
/* pbftctl setconf: create or replace an instance from a cluster file. */
#include <stdio.h>
#include <string.h>

#include "lib/util/default_paths.h"
#include "lib/cli/machine_names.h"
#include "lib/config/resolve.h"
#include "tools/pbftctl/common/pbftctl.h"

struct setconf_args {
	const char *pos[2];	/* the positional arguments NAME and CLUSTERFILE */
	const char *key, *self, *service;
	struct sockaddr_storage listen;
	bool has_null_reply;
};

static int get_self(const struct command *cmd, const struct setconf_args *a,
		    const struct pbft_cluster *c, const u8 public_key[32],
		    u32 *self)
{
	const struct pbft_node *node;
	char err[1024];

	if (a->self && strcmp(a->self, "auto")) {
		if (!find_replica_id(c, a->self, self, err, sizeof(err)))
			return usage_error(cmd, "--self: %s", err);
		return 0;
	}
	node = pbft_cluster_by_key(c, public_key);
	if (!node)
		return failed(cmd, "%s: the key of %s belongs to no replica there",
			      a->pos[1], a->key);
	if (node->id >= PBFT_CLIENT_ID_MIN)
		return failed(cmd, "%s: the key of %s is that of client %u",
			      a->pos[1], a->key, node->id);
	*self = node->id;
	return 0;
}

static int get_service(const struct command *cmd, const struct setconf_args *a,
		       struct pbft_nl_setup *setup)
{
	if (!a->service || !strcmp(a->service, "daemon"))
		setup->service = PBFT_SERVICE_DAEMON;
	else if (!strcmp(a->service, "null"))
		setup->service = PBFT_SERVICE_NULL;
	else
		return usage_error(cmd, "--service %s: neither daemon nor null",
				   a->service);
	if (a->has_null_reply && setup->service != PBFT_SERVICE_NULL)
		return usage_error(cmd, "--null-reply goes with --service null");
	return 0;
}

static int get_listen(const struct command *cmd, const struct setconf_args *a,
		      const struct pbft_cluster *c, u32 self, struct sockaddr_storage *addr)
{
	const char *wrong;

	resolve_cluster(cmd, c);
	/* If @self is out of range, leave it to the module to report that. */
	wrong = self < c->n_replicas ? pbft_listen_address(c, &c->replicas[self], &a->listen, addr) :
				       NULL;
	return wrong ? failed(cmd, "%s", wrong) : 0;
}

static int apply(const struct command *cmd, const struct setconf_args *a,
		 struct pbft_nl_setup *setup, const struct pbft_cluster *c)
{
	u8 private_key[32], public_key[32];
	struct sockaddr_storage listen;
	struct pbft_nl *nl;
	char err[256];
	int rc;

	if (load_key(cmd, private_key, public_key, a->key))
		return EXIT_FAILED;
	setup->cluster = c;
	setup->private_key = private_key;
	setup->listen = &listen;
	if (pbft_cluster_hides(c, private_key, err, sizeof(err)))
		rc = failed(cmd, "%s: %s", a->pos[1], err);
	else
		rc = get_self(cmd, a, c, public_key, &setup->self) ?:
		     get_listen(cmd, a, c, setup->self, &listen);
	if (!rc)
		rc = open_replica(cmd, a->pos[0], &nl);
	if (!rc) {
		if (pbft_nl_set(nl, a->pos[0], setup))
			rc = set_failed(cmd, nl, a->pos[0]);
		pbft_nl_close(nl);
	}
	explicit_bzero(private_key, sizeof(private_key));
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct setconf_args a = { 0 };
	struct pbft_nl_setup setup = { 0 };
	const struct opt opts[] = {
		{ .name = "key", .value = &a.key },
		{ .name = "self", .value = &a.self },
		{ .name = "listen", .parse = parse_daemon_address, .to = &a.listen },
		{ .name = "service", .value = &a.service },
		{ .name = "null-reply", .number32 = &setup.null_reply,
		  .range = SIZE(0, PBFT_OP_MAX), .given = &a.has_null_reply },
	};
	struct pbft_cluster c;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), a.pos, 1, 2) ||
	    get_service(cmd, &a, &setup))
		return EXIT_USAGE;
	if (!a.pos[1])
		a.pos[1] = instance_file(cmd, a.pos[0], "conf", "CLUSTERFILE");
	if (a.pos[1] && !a.key)
		a.key = instance_file(cmd, a.pos[0], "key", "--key FILE");
	if (!a.pos[1] || !a.key)
		return EXIT_USAGE;
	if (load_cluster(cmd, &c, a.pos[1]))
		return EXIT_FAILED;
	rc = apply(cmd, &a, &setup, &c);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_setconf = {
	.name = "setconf",
	.args = "NAME [CLUSTERFILE] [--key FILE] [--self ID|auto] [--listen ADDRESS] [--service daemon|null [--null-reply BYTES]]",
	.summary = "Create or reconfigure an instance from a cluster file.",
	.help =
	"  CLUSTERFILE         default: " PBFT_CONF_DIR "/NAME.conf\n"
	"  --key FILE          the replica's private key, readable only by its owner; default:\n"
	"                      " PBFT_CONF_DIR "/NAME.key\n"
	"  --self ID|auto      the replica's id or machine; auto (default) selects the id for the\n"
	"                      key\n"
	"  --listen ADDRESS    listen on this ADDRESS[:PORT] instead of the replica's Endpoint\n"
	"  --service daemon    execute requests in a daemon that binds to the instance\n"
	"                      (default)\n"
	"  --service null      answer requests in the kernel, for benchmarks\n"
	"  --null-reply BYTES  size of the null service's results; default 0\n"
	"Run `pbftctl up` afterwards to start the instance.\n",
	.run = run,
};
