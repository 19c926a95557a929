// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl join with a cluster file: an organisation confirms that its card is part of the cluster
 * with the agreed fingerprint, and gets its own files and bundles.
 *
 * A founding file proves its fingerprint by itself. In a later file that is only a claim, so the
 * cluster must show the chain of rosters that leads to the file's voters.
 */
#include <unistd.h>

#include "join.h"
#include "libpbft/ledger/priv.h"
#include "tools/pbftctl/common/daemons.h"
#include "tools/pbftctl/config/directory.h"
#include "tools/pbftctl/config/owner.h"
#include "tools/pbftctl/members/control.h"
#include "tools/pbftctl/members/session.h"

struct joiner {
	const struct join *j;
	const char *path;
	struct owner o;
	struct pbft_cluster file;
	struct pbft_members founded;	/* of a founding file */
};

/* The right fingerprint is not shown, because it must come from the other organisations. */
int check_fingerprint(const struct join *j, const struct pbft_cluster *c)
{
	if (pbft_digest_eq(&j->fingerprint, &c->fingerprint))
		return 0;
	return failed(j->cmd, "%s does not have that fingerprint: do not use it, and find out with the other organisations which file is the agreed one",
		      j->arg[0]);
}

static int check_directory(const struct joiner *n)
{
	const struct pbft_path conf = pbft_path_in(n->o.dir, "cluster.conf");
	struct pbft_cluster c;
	bool same;

	if (access(conf.s, F_OK))
		return 0;
	if (load_cluster(n->o.cmd, &c, conf.s))
		return EXIT_FAILED;
	same = c.cfg.cluster == n->file.cfg.cluster &&
	       (!pbft_digest_is_set(&c.fingerprint) || pbft_digest_eq(&c.fingerprint, &n->file.fingerprint));
	pbft_cluster_free(&c);
	return same ? 0 : failed(n->o.cmd, "%s is the file of another cluster: delete it only if that cluster has never begun; after a restore, a founder makes a new card in a new directory, and any other client replaces that file by the new one",
				 conf.s);
}

/* Return the member of @c that has both keys of the card's machine @m, or NULL. */
static const struct pbft_node *member_like(const struct pbft_cluster *c, const struct pbft_node *m)
{
	const struct pbft_node *node = pbft_cluster_member(c, m->sign_key);

	return node && !memcmp(node->public_key, m->public_key, 32) ? node : NULL;
}

static int report(const struct joiner *n, const struct pbft_cluster *c, const char *service,
		  u64 machines)
{
	if (wants_json) {
		struct json_object *o = bundles_json(&n->o, c, machines);

		put_control(o, c);
		print_json(o);
		return 0;
	}
	printf("%s has joined, with the files in %s.\n", n->o.card.name, n->o.dir);
	print_bundles(&n->o, c, service, machines);
	if (machines)
		printf("Then delete the copies of these bundles, which have private keys.\n");
	return 0;
}

/* ---- a founding file ------------------------------------------------------------------- */

static u32 count_named(const struct pbft_node *nodes, u32 count, const char *name)
{
	u32 named = 0;

	while (count--)
		named += !strcasecmp(nodes[count].name, name);
	return named;
}

/* Return the part of the @card that the founding file @c has changed, or NULL. */
static const char *changed_part(const struct pbft_card *card, const struct pbft_cluster *c)
{
	const struct pbft_node *admin = pbft_cluster_admin(c, card->admin);
	const struct pbft_node *client = pbft_cluster_by_key(c, card->client);

	if (!admin || strcmp(admin->name, card->name) ||
	    count_named(c->admins, c->n_admins, card->name) != 1)
		return "administrator";
	if (!client || client->id < PBFT_CLIENT_ID_MIN || client->removed ||
	    strcmp(client->name, card->name) || count_named(c->clients, c->n_clients, card->name) != 1)
		return "client";
	for (const struct pbft_node *m = card->machine; m < card->machine + card->n_machines; m++) {
		const struct pbft_node *node = member_like(c, m);

		if (!node || node->id >= c->n_replicas || !pbft_same_endpoint(node, m) ||
		    strcmp(node->name, card->name))
			return "machines";
	}
	return count_named(c->replicas, pbft_cluster_members(c), card->name) != card->n_machines ?
	       "machines" : NULL;
}

static int join_founding(struct joiner *n)
{
	const struct pbft_cluster *c = &n->file;
	const char *part = changed_part(&n->o.card, c);
	const u64 machines = n->o.waiting | n->o.bundled;

	if (part && !count_named(c->admins, c->n_admins, n->o.card.name))
		return failed(n->o.cmd, "%s lacks the card of %s: a founder sends that to the coordinator; a newcomer sends it to a member for pbftctl invite, and then joins with that member's cluster.conf",
			      n->path, n->o.card.name);
	if (part && !access(pbft_path_in(n->o.dir, "cluster.conf").s, F_OK))
		return failed(n->o.cmd, "%s lacks a machine that is new on the card of %s: first run pbftctl invite with the card, and submit the signed change",
			      n->path, n->o.card.name);
	if (part)
		return failed(n->o.cmd, "%s does not have the %s of %s exactly as its card has: send the coordinator %s/%s" CARD_SUFFIX ", and tell the others if that is what you had sent",
			      n->path, part, n->o.card.name, n->o.dir, n->o.card.name);
	if (check_service(c->service))
		return failed(n->o.cmd, "%s names no valid service: let pbftctl init write the founding file",
			      n->path);
	if (pbft_digest_is_set(&c->restored.snapshot) && !n->j->restore)
		return usage_error(n->o.cmd, "the cluster begins with snapshot %.8s, which has the rules of its roles: name that file by --restore",
				   pbft_digest_text(&c->restored.snapshot).s);
	if (!wants_json)
		describe_file(c, &n->founded, n->path, true);
	fflush(stdout);
	warn_of_file(n->o.cmd, c);
	return owner_install(&n->o, c, c->service, machines) ?: report(n, c, c->service, machines);
}

/* ---- a running cluster ----------------------------------------------------------------- */

static int check_chain(const struct joiner *n, struct admin_session *s, u64 deadline)
{
	const struct pbft_trust trust = { n->j->fingerprint, &n->file };
	char why[PBFT_PROOF_WHY_MAX] = "out of memory";
	struct ledger l = LEDGER(admin_client(s), max_t(s64, deadline - now_ns(), 1), why);
	int rc = ledger_fetch_chain_for(&l, &trust);

	if (!rc && !pbft_chain_has_epoch(&l.chain, n->file.cfg.epoch))
		rc = pbft_invalid(why, "it has no roster of epoch %u", n->file.cfg.epoch);
	ledger_end(&l, rc);
	if (rc == -EBADMSG)
		return failed(n->o.cmd, "no chain of rosters leads from the fingerprint to the voters in %s, so do not use that file: %s",
			      n->path, why);
	return rc ? (failed(n->o.cmd, "%s", why), rc == -ETIMEDOUT ? EXIT_TIMEOUT : EXIT_FAILED) : 0;
}

/* Find the card's machines that need a bundle. One that has become a voter has other keys by now. */
static int find_standbys(const struct joiner *n, const struct pbft_cluster *c, u64 *machines)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];

	for_each_replica(i, n->o.waiting | n->o.bundled) {
		const struct pbft_node *m = &n->o.card.machine[i], *node = member_like(c, m);

		if (node && node->id >= c->n_replicas)
			*machines |= BIT_ULL(i);
		else if (n->o.waiting & BIT_ULL(i))
			return failed(n->o.cmd, "the cluster has no standby with the keys of %s: a member must run pbftctl invite with this card, and submit the signed change",
				      pbft_node_endpoint(endpoint, m));
	}
	return 0;
}

/* The cluster knows which version of the user's own service it runs, but not the program's path. */
static int find_service(const struct joiner *n, const struct pbft_cluster *c, u64 machines,
			char service[SERVICE_MAX])
{
	const char *given = n->j->service;
	u32 version = 0;

	snprintf(service, SERVICE_MAX, "%s", given ?: check_service(c->service) ? "mvcc" : c->service);
	if (given || !machines || (c->service[0] && !service_file(service)))
		return 0;
	if (ask_service(c, service, &version) && !check_service(service))
		return 0;
	return usage_error(n->o.cmd, "give --service with the new machine's program for the version of the service that the cluster runs; it began with --service %s",
			   c->service[0] ? c->service : "of its own");
}

static int install_current(struct joiner *n, const struct pbft_members *m)
{
	const struct pbft_cluster *c = m->now;
	char service[SERVICE_MAX];
	u64 machines = 0;
	const int rc = check_fingerprint(n->j, c) ?: find_standbys(n, c, &machines) ?:
		       find_service(n, c, machines, service);

	if (rc)
		return rc;
	if (!wants_json)
		describe_file(c, m, "the cluster now", true);
	fflush(stdout);
	warn_of_file(n->o.cmd, m->next ?: c);
	return owner_install(&n->o, c, service, machines) ?: report(n, c, service, machines);
}

static int join_running(struct joiner *n)
{
	const struct pbft_path key = pbft_path_in(n->o.dir, "client.key");
	const struct admin_options options = {
		.cluster = &n->file, .key_file = key.s, .dry_run = true,
		.deadline = now_ns() + ADMIN_TIMEOUT,
	};
	struct admin_session *s = NULL;
	int rc;

	if (!pbft_cluster_by_key(&n->file, n->o.card.client))
		return failed(n->o.cmd, "%s lacks the client of %s: a member must run pbftctl invite with this card, submit the signed change, and then send you its cluster file",
			      n->path, n->o.card.name);
	rc = admin_connect(&s, n->o.cmd, &options) ?: check_chain(n, s, options.deadline) ?:
	     admin_fetch(s) ?: install_current(n, admin_members(s));
	admin_close(s);
	return rc;
}

int join_with_card(const struct join *j)
{
	struct joiner n = {
		.j = j, .path = j->arg[0], .o = { .cmd = j->cmd, .dir = j->dir ?: DEFAULT_DIRECTORY },
	};
	char err[512];
	int rc;

	if (!pbft_digest_is_set(&j->fingerprint))
		return failed(j->cmd, "%s is not a bundle, but a cluster file. To join with a card, read it by pbftctl check, compare the fingerprint with each of the other organisations, and give that by --fingerprint; a machine joins with its bundle from pbftctl init or invite, such as cluster/m1.bundle",
			      n.path);
	if (j->arg[1] || j->run || j->userspace || j->name || j->client || j->listen[0])
		return usage_error(j->cmd, "with a cluster file, join takes only --fingerprint, --dir, --service and --restore; the other options are for the bundle that it writes");
	if (pbft_cluster_parse(&n.file, n.path, j->b.text, err, sizeof(err)))
		return failed(j->cmd, "%s", err);
	rc = check_service_option(j->cmd, j->service) ?:
	     examine_file(j->cmd, &n.file, &n.founded, n.path, j->restore) ?:
	     check_fingerprint(j, &n.file) ?: owner_load(&n.o) ?: check_directory(&n) ?:
	     n.founded.now ? join_founding(&n) : join_running(&n);
	pbft_members_free(&n.founded);
	pbft_cluster_free(&n.file);
	explicit_bzero(&n.o, sizeof(n.o));
	return rc;
}
