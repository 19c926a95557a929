// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl invite: admits a machine, a client or a card to a running cluster, by one change. For the
 * first two it makes the key, and writes the file that pbftctl join needs (bundle.h).
 */
#include <libgen.h>
#include <unistd.h>

#include "invite.h"
#include "tools/pbftctl/config/directory.h"

/* Get the cluster's service from --service, or else from the file clients.bundle of pbftctl init. */
static int find_service(struct invite *v)
{
	char path[PATH_MAX];
	struct bundle b;
	int rc;

	if (check_service_option(v->cmd, v->service))
		return EXIT_USAGE;
	if (v->service) {
		strcpy(v->b.service, v->service);
		return 0;
	}
	snprintf(path, sizeof(path), "%s/" CLIENTS_BUNDLE, v->dir);
	/* Nothing uses the service of an invited client's bundle. */
	if (v->client && access(path, F_OK)) {
		strcpy(v->b.service, "mvcc");
		return 0;
	}
	if (access(path, F_OK))
		return usage_error(v->cmd, "%s is missing: name the directory that init has written by --dir, or the cluster's service by --service", path);
	rc = bundle_read(v->cmd, &b, path);
	strcpy(v->b.service, b.service);
	bundle_free(&b);
	return rc;
}

static int prepare_client(struct invite *v, char name[NAME_MAX])
{
	if (check_client_name(v->cmd, v->name))
		return EXIT_USAGE;
	sprintf(name, "%s.bundle", v->name);
	if (!strcasecmp(name, CLIENTS_BUNDLE))
		return usage_error(v->cmd, CLIENTS_BUNDLE " has the operator's key: choose another name");
	return 0;
}

static int prepare_member(struct invite *v, char name[NAME_MAX])
{
	char endpoint[ENDPOINT_MAX];

	if (v->role)
		return usage_error(v->cmd, "--role needs --client");
	if (complete_endpoint(v->cmd, endpoint, v->name))
		return EXIT_USAGE;
	bundle_name(name, endpoint);
	return 0;
}

/* Without --dir, act on the cluster that PBFT_CLUSTER names for the other commands, or refuse. */
static int find_directory(struct invite *v)
{
	const char *named = getenv("PBFT_CLUSTER");
	struct pbft_cluster *a = NULL, *b = NULL;
	static char dir[PATH_MAX];
	bool differ;

	v->dir = DEFAULT_DIRECTORY;
	if (!named || !*named)
		return 0;
	snprintf(dir, sizeof(dir), "%s", named);
	v->admin_key = pbft_path_in(dirname(dir), "admin.key");
	snprintf(dir, sizeof(dir), "%s", named);
	if (!access(v->admin_key.s, F_OK))
		v->dir = dirname(dir);
	v->conf = pbft_path_in(v->dir, "cluster.conf");
	differ = !pbft_cluster_open(&a, named, NULL, 0) && !pbft_cluster_open(&b, v->conf.s, NULL, 0) &&
		 a->cfg.cluster != b->cfg.cluster;
	pbft_cluster_close(a);
	pbft_cluster_close(b);
	return !differ ? 0 : usage_error(v->cmd, "PBFT_CLUSTER names another cluster than %s: give the directory that init has written by --dir",
					 v->conf.s);
}

static int check_options(const struct invite *v)
{
	char why[PBFT_REFUSAL_MAX];

	if (v->add && v->replace)
		return usage_error(v->cmd, "--add and --replace exclude each other");
	if (v->key_file && (v->add || v->replace || v->client))
		return usage_error(v->cmd, "--standby-key changes nothing in the cluster, so it excludes --add, --replace and --client");
	if (v->client && (v->add || v->replace))
		return usage_error(v->cmd, "a client does not vote, so --client excludes --add and --replace");
	if (v->role && strcmp(v->role, PBFT_NO_ROLE) && pbft_role_name_check(v->role, why))
		return usage_error(v->cmd, "--role: %s", why);
	if (names_card(v->name) && (v->key_file || v->service))
		return usage_error(v->cmd, "a card's owner writes the bundle by pbftctl join, so a card excludes --standby-key and --service");
	if (strlen(v->dir) >= PATH_MAX - NAME_MAX - 1)
		return usage_error(v->cmd, "the name of the directory is too long");
	return 0;
}

static int prepare(struct invite *v)
{
	char name[NAME_MAX];

	if ((!v->dir && find_directory(v)) || check_options(v))
		return EXIT_USAGE;
	v->conf = pbft_path_in(v->dir, "cluster.conf");
	v->client_key = pbft_path_in(v->dir, "client.key");
	v->admin_key = pbft_path_in(v->dir, "admin.key");
	if (names_card(v->name))
		return 0;
	if ((v->client ? prepare_client : prepare_member)(v, name))
		return EXIT_USAGE;
	v->bundle = pbft_path_in(v->dir, name);
	return find_service(v);
}

static int open_session(struct invite *v, u64 deadline)
{
	const char *own_key = access(v->client_key.s, F_OK) ? NULL : v->client_key.s;
	const struct admin_options o = {
		.cluster_file = v->conf.s, .key_file = v->submitter ?: own_key, .deadline = deadline,
	};
	const int rc = admin_connect(&v->session, v->cmd, &o) ?: admin_fetch(v->session);

	if (rc == EXIT_TIMEOUT && o.key_file == v->client_key.s)
		failed(v->cmd, "if the client's key was rotated, copy the new one to %s", v->client_key.s);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	u64 deadline = now_ns() + ADMIN_TIMEOUT;
	struct invite v = { .cmd = cmd };
	const struct opt opts[] = {
		{ .name = "replace", .value = &v.replace, .claims = 1 },
		{ .name = "client", .flag = &v.client },
		{ .name = "role", .value = &v.role },
		{ .name = "add", .flag = &v.add },
		{ .name = "key", .letter = 'k', .value = &v.submitter },
		{ .name = "dir", .value = &v.dir },
		{ .name = "service", .value = &v.service, .claims = 1 },
		{ .name = "standby-key", .value = &v.key_file },
		TIMEOUT_OPTION(&deadline),
	};
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &v.name, 1, 1) ?: prepare(&v);

	if (!rc && v.key_file)
		rc = invite_registered(&v);
	else if (!rc)
		rc = open_session(&v, deadline) ?:
		     (names_card(v.name) ? invite_card : v.client ? invite_client : invite_machine)(&v);
	admin_close(v.session);
	buf_free(&v.steps);
	explicit_bzero(&v, sizeof(v));
	return rc;
}

const struct command cmd_invite = {
	.name = "invite",
	.args = "MACHINE|CARD [--client] [--role ROLE] [--replace VOTER] [--add] [--dir DIR] [-k FILE] [--service SERVICE] [--standby-key FILE] [--timeout SECONDS]",
	.summary = "Admit a machine, a client or an organisation's card to a running cluster.",
	.help =
	"By default the machine becomes a standby, and gets a bundle. A CARD from pbftctl card\n"
	"brings its machines, and for a new organisation its administrator and client. If more\n"
	"administrators must sign, the change is written to a file, and the exit status is 4.\n"
	"  --client           register a client with a key of its own; MACHINE is any name;\n"
	"                     of a CARD, admit only the client\n"
	"  --role ROLE        limit that client to what pbftctl apply has allowed this role;\n"
	"                     all is no limit; needed once the cluster has a role\n"
	"  --replace VOTER    replace this voter, given by name or id, with the machine, which\n"
	"                     may have the same name and port\n"
	"  --add              add the machine as a voter\n"
	"  --dir DIR          the directory created by pbftctl init, with cluster.conf,\n"
	"                     client.key and admin.key; the bundle is also written there;\n"
	"                     default: that of $PBFT_CLUSTER if it has admin.key, or cluster\n"
	"  -k, --key FILE     submit the change with this key of any client, instead of\n"
	"                     DIR/client.key\n"
	"  --service SERVICE  the cluster's service; default: the one in DIR/clients.bundle,\n"
	"                     unless that is your own, which an upgrade may have moved\n"
	"  --standby-key FILE only write the bundle of the standby that has this private key\n"
	"                     in DIR/cluster.conf; this does not need the cluster\n"
	"  --timeout SECONDS  exit with status 3 after this time; default 180\n",
	.run = run,
};
