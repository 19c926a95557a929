// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl invite: adds a machine to a running cluster. It registers the machine as a standby (a
 * member that does not vote), and writes the file that pbftctl join needs there (bundle.h). With
 * --add or --replace, it also submits the change that makes the machine a voter once it has joined.
 * Running the command again resumes with the same key, as long as that is the standby's.
 *
 * No two members may have one endpoint. So a machine that replaces the voter at its own endpoint
 * stands by at a spare port, and the change that replaces the voter swaps the two endpoints.
 *
 * With --client, it registers a client instead, and assigns its role in the same change.
 */
#include <inttypes.h>
#include <libgen.h>
#include <unistd.h>

#include "tools/pbftctl/config/bundle.h"
#include "tools/pbftctl/common/daemons.h"
#include "tools/pbftctl/config/directory.h"
#include "tools/pbftctl/members/session.h"
#include "tools/pbftctl/members/show_roles.h"

#define SPARE_PORT	10000	/* how far the spare port is from the voter's */
#define INVITED_IDS	1000	/* an invited client's id is this plus the number of its change */

struct invite {
	const struct command *cmd;
	const char *dir, *replace, *service, *role, *key_file, *submitter;
	bool add, client;
	u32 client_id;
	bool joined;		/* the machine already runs as a standby, and needs no bundle */
	const char *name;	/* of the client */
	char endpoint[ENDPOINT_MAX];
	char standby_at[ENDPOINT_MAX];	/* @endpoint, or its spare port */
	u32 standby, voter;	/* the ids of the new machine, and of the one that it replaces */
	char conf[PATH_MAX], client_key[PATH_MAX], admin_key[PATH_MAX], bundle[PATH_MAX];
	struct new_key key;
	struct bundle b;
};

/* Sign and submit a membership change that consists only of the step given by @format. */
__attribute__((format(printf, 3, 4)))
static int submit_step(struct invite *v, struct admin_session *s, const char *format, ...)
{
	char step[512];
	va_list ap;

	va_start(ap, format);
	vsnprintf(step, sizeof(step), format, ap);
	va_end(ap);
	return admin_submit(s, v->admin_key, step);
}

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

/* The cluster knows which version of the user's own service it runs, but not the program's path. */
static int check_own_service(struct invite *v, const struct pbft_cluster *c)
{
	char name[SERVICE_NAME_MAX], now[SERVICE_NAME_MAX + 64] = "the version that the cluster runs";
	u32 version;

	if (v->service || !service_file(v->b.service))
		return 0;
	if (c && ask_service(c, name, &version))
		sprintf(now, "version %u of %s, which the cluster runs", version, name);
	return usage_error(v->cmd, "give --service with the new machine's program for %s; the cluster began with --service %s",
			   now, v->b.service);
}

static int write_bundle(struct invite *v, const struct pbft_cluster *c, enum bundle_role role)
{
	char *text = pbft_cluster_text(c);
	int rc;

	v->b.role = role;
	v->b.cluster_text = text;
	memcpy(v->b.key, v->key.key, sizeof(v->b.key));
	rc = text ? bundle_write(v->cmd, &v->b, v->bundle) : failed(v->cmd, "out of memory");
	free(text);
	return rc;
}

static const struct pbft_node *member_at(const struct pbft_cluster *c, const char *endpoint)
{
	char text[PBFT_ENDPOINT_TEXT_LEN];

	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		pbft_node_endpoint(text, &c->replicas[id]);
		if (!strcasecmp(text, endpoint))
			return &c->replicas[id];
	}
	return NULL;
}

static int find_voter(struct invite *v, const struct pbft_cluster *c, u64 *id)
{
	const struct pbft_node *node;
	char err[1024];

	/* parse_value() would take the host name 1e1 for the id 10. */
	if (!pbft_number_from_text(id, v->replace, PBFT_N_MAX)) {
		node = find_machine(c, v->replace, VOTING_MEMBER, err, sizeof(err));
		if (!node)
			return failed(v->cmd, "--replace names no voter: %s", err);
		*id = node->id;
	}
	return *id < c->n_replicas ? 0 :
	       failed(v->cmd, "--replace %s: no voter has this id or name: see pbftctl members",
		      v->replace);
}

/*
 * An earlier init or invite may have left a bundle for this machine. Set *@usable if its key is
 * still that of the standby @node, and take the key. Keys end with their epoch, so most old bundles
 * are obsolete, and may be replaced. Fail if the file is anything else.
 */
static int read_old_bundle(struct invite *v, const struct pbft_cluster *c,
			   const struct pbft_node *node, bool *usable)
{
	const struct pbft_node *owner;
	struct bundle old;
	int rc;

	*usable = false;
	if (access(v->bundle, F_OK))
		return 0;
	rc = bundle_read(v->cmd, &old, v->bundle);
	owner = rc ? NULL : bundle_key_owner(c, old.key);
	if (owner && v->replace && owner->id == v->voter)
		owner = NULL;
	if (rc || old.cluster.cfg.cluster != c->cfg.cluster || (owner && owner != node))
		rc = failed(v->cmd, "%s exists, and is no bundle of this cluster for %s: move it away",
			    v->bundle, v->endpoint);
	/* The key of a former voter has been in use, and may have leaked with its disk. */
	*usable = !rc && owner && old.role == BUNDLE_STANDBY;
	if (*usable)
		memcpy(v->key.key, old.key, sizeof(old.key));
	bundle_free(&old);
	return rc;
}

/*
 * The standby @node has a key that we lack. If its daemon runs, it needs no bundle. Otherwise the
 * machine was reinstalled or never got its bundle, so remove the standby to register it again.
 */
static int check_standby(struct invite *v, struct admin_session *s, const struct pbft_node *node)
{
	const enum standby_state state = ask_standby(admin_cluster(s), node->id);

	v->joined = state == STANDBY_RUNNING;
	/* At a spare port, it is the lost machine itself, with the bundle of its last replacement. */
	if (state == STANDBY_UNPROVEN && !strcmp(v->standby_at, v->endpoint))
		return failed(v->cmd, "a daemon runs at %s, but does not show the key of standby %u: if it has just started, try again; if it belongs to another cluster, give this machine another port",
			      v->standby_at, node->id);
	return v->joined ? 0 : submit_step(v, s, "forget %u", node->id);
}

/* Set v->standby_at. The endpoint of a voter is taken over only from one that has gone. */
static int find_standby_endpoint(struct invite *v, const struct pbft_cluster *c)
{
	const struct pbft_node *node = member_at(c, v->endpoint);
	const u16 port = node ? pbft_address_port(&node->endpoint) : 0;

	strcpy(v->standby_at, v->endpoint);
	if (!node || node->id >= c->n_replicas)
		return 0;
	if (!v->replace || node->id != v->voter)
		return failed(v->cmd, "%s is the endpoint of voter %u: if that machine has lost its disk, use --replace %u; else give the new machine another name or port",
			      v->endpoint, node->id, node->id);
	if (voter_runs(c, node->id))
		return failed(v->cmd, "voter %u runs at %s, so there is nothing to replace there", node->id,
			      v->endpoint);
	sprintf(strrchr(v->standby_at, ':'), ":%u",
		port + SPARE_PORT <= U16_MAX ? port + SPARE_PORT : port - SPARE_PORT);
	return 0;
}

/* Register the machine as a standby unless it is one, and write its bundle. */
static int register_standby(struct invite *v, struct admin_session *s)
{
	const struct pbft_node *node = member_at(admin_cluster(s), v->standby_at);
	bool usable;
	int rc;

	if (node && node->id < admin_cluster(s)->n_replicas)
		return failed(v->cmd, "the spare port %s is the endpoint of voter %u: give the new machine another name or port",
			      v->standby_at, node->id);
	rc = read_old_bundle(v, admin_cluster(s), node, &usable);
	if (!rc && !usable && node)
		rc = check_standby(v, s, node);
	if (!rc && !usable && !v->joined)
		rc = make_key(v->cmd, &v->key) ?:
		     submit_step(v, s, "standby %s %s %s", v->standby_at, v->key.public_key,
				 v->key.sign_key);
	return rc || v->joined ? rc : write_bundle(v, admin_cluster(s), BUNDLE_STANDBY);
}

static bool will_vote(const struct pbft_cluster *next, const struct pbft_node *node)
{
	node = pbft_cluster_serial(next, node->serial);
	return node && node->id < next->n_replicas;
}

/* Does the pending change already make @node a voter, in the place of @old unless that is NULL? */
static bool is_promoted(const struct admin_session *s, const struct pbft_node *node,
			const struct pbft_node *old)
{
	const struct pbft_cluster *next = admin_pending(s);

	return next && will_vote(next, node) &&
	       (old ? !will_vote(next, old) : next->n_replicas > admin_cluster(s)->n_replicas);
}

static int invite_member(struct invite *v, struct admin_session *s)
{
	const struct pbft_node *node;
	u64 voter = 0;
	int rc = v->replace ? find_voter(v, admin_cluster(s), &voter) : 0;

	v->voter = voter;
	rc = rc ?: check_own_service(v, admin_cluster(s)) ?:
	     find_standby_endpoint(v, admin_cluster(s)) ?: register_standby(v, s);
	if (rc)
		return rc;
	node = member_at(admin_cluster(s), v->standby_at);
	if (!node)
		return failed(v->cmd, "the standby's endpoint in the cluster differs from %s: see pbftctl members",
			      v->standby_at);
	v->standby = node->id;
	if (!strcmp(v->b.service, "mvcc") && !admin_cluster(s)->retain)
		failed(v->cmd, "warning: the cluster has no setting Retain, so this machine does not vote to discard history unless you give its daemon the others' --retain; \"pbftctl apply set Retain=TIME\" decides for all");
	if ((!v->add && !v->replace) ||
	    is_promoted(s, node, v->replace ? &admin_cluster(s)->replicas[voter] : NULL))
		return 0;
	if (v->add)
		return submit_step(v, s, "add %u", v->standby);
	if (!strcmp(v->standby_at, v->endpoint))
		return submit_step(v, s, "replace %u %u", v->voter, v->standby);
	return submit_step(v, s, "replace %u %u move %u %s move %u %s", v->voter, v->standby, v->voter,
			   v->standby_at, v->standby, v->endpoint);
}

/* Write the bundle of a standby that pbftctl change has registered. This needs no network. */
static int invite_registered(struct invite *v)
{
	struct pbft_cluster c = { 0 };
	u8 public_key[32];
	bool usable;
	int rc = load_cluster(v->cmd, &c, v->conf) ?: load_key(v->cmd, v->key.key, public_key, v->key_file);
	const struct pbft_node *node = rc ? NULL : member_at(&c, v->endpoint);

	if (node && node->id >= c.n_replicas && node == bundle_key_owner(&c, v->key.key)) {
		v->standby = node->id;
		strcpy(v->standby_at, v->endpoint);
		rc = read_old_bundle(v, &c, node, &usable) ?: write_bundle(v, &c, BUNDLE_STANDBY);
	} else if (!rc) {
		rc = failed(v->cmd, "%s has no standby at %s with the key in %s: submit the step \"standby\", and update that cluster file",
			    v->conf, v->endpoint, v->key_file);
	}
	pbft_cluster_free(&c);
	return rc;
}

static void report(const struct invite *v)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "bundle", v->joined ? "" : v->bundle);
		put_u64(o, "standby", v->standby);
		print_json(o);
		return;
	}
	if (v->joined) {
		printf("%s has joined already, and needs no bundle.%s\n", v->endpoint,
		       v->add || v->replace ? " pbftctl members shows when it votes." : "");
		return;
	}
	if (!v->client)
		printf("%s is registered as standby %u: a replica that gets all data when it becomes a voter.%s\n",
		       v->standby_at, v->standby,
		       v->add || v->replace || v->key_file ? "" : " An application's machine needs --client instead.");
	printf("Copy %s to its machine, and run there: pbftctl join BUNDLE\n", v->bundle);
	if (v->add || v->replace)
		printf("It becomes a voter if it joins within ten minutes; else repeat this command.\n");
	if (v->replace)
		printf("The replaced voter is then standby %u: remove it by \"pbftctl apply forget %u\".\n",
		       v->standby, v->standby);
}

/* ---- inviting a client ----------------------------------------------------------------- */

/* If an earlier invite has left a bundle whose key is still valid, take its key and id. */
static int read_old_client(struct invite *v, const struct pbft_cluster *c)
{
	const struct pbft_node *owner;
	struct bundle old;
	int rc;

	if (access(v->bundle, F_OK))
		return 0;
	rc = bundle_read(v->cmd, &old, v->bundle);
	if (rc || old.cluster.cfg.cluster != c->cfg.cluster || old.role != BUNDLE_CLIENT)
		rc = failed(v->cmd, "%s exists, and is no bundle of a client of this cluster: choose another name, or move it away",
			    v->bundle);
	owner = rc ? NULL : bundle_key_owner(c, old.key);
	if (owner) {
		v->client_id = owner->id;
		memcpy(v->key.key, old.key, sizeof(old.key));
	}
	bundle_free(&old);
	return rc;
}

static int register_client(struct invite *v, struct admin_session *s)
{
	const struct pbft_cluster *c = admin_cluster(s);
	u32 id = INVITED_IDS + c->change + 1;
	char name[PBFT_CLIENT_NAME_MAX + 32] = "";
	u64 number;
	int rc;

	if (!v->role && pbft_rules_in_use(admin_rules(s)))
		return usage_error(v->cmd, "the cluster has roles, so say what the client may do: give --role ROLE, or --role " PBFT_NO_ROLE " for all rights");
	for (const struct pbft_node *old = c->clients; old < c->clients + c->n_clients; old++)
		if (!old->removed && !strcmp(old->name, v->name))
			failed(v->cmd, "warning: client %u has the name %s too, and its key stays valid until \"pbftctl apply revoke %u\"",
			       old->id, v->name, old->id);
	while (pbft_cluster_client(c, id))
		id++;
	v->client_id = id;
	rc = make_key(v->cmd, &v->key);
	if (rc)
		return rc;
	if (pbft_number_from_text(&number, v->name, U64_MAX))
		failed(v->cmd, "warning: the name %s would be taken for an id, so the client has only its id, %u",
		       v->name, id);
	else
		sprintf(name, " name %u %s", id, v->name);
	if (!v->role)
		return submit_step(v, s, "client %u %s%s", id, v->key.public_key, name);
	return submit_step(v, s, "client %u %s%s assign %u %s", id, v->key.public_key, name, id, v->role);
}

static void report_client(const struct invite *v, const struct pbft_role *role)
{
	warn_of_empty_role(v->cmd, role);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "bundle", v->bundle);
		put_u64(o, "client", v->client_id);
		put_string(o, "role", role ? role->name : "");
		print_json(o);
		return;
	}
	if (role)
		printf("Client %u has the role %s.\n", v->client_id, role->name);
	else
		printf("Client %u has no role, and may read and write everything.\n", v->client_id);
	report(v);
}

static int invite_client(struct invite *v, struct admin_session *s)
{
	int rc = read_old_client(v, admin_cluster(s)) ?: v->client_id ? 0 : register_client(v, s);
	const struct pbft_role *role = pbft_rules_role(admin_rules(s), v->client_id);

	if (!rc && v->role && strcmp(role ? role->name : PBFT_NO_ROLE, v->role))
		return failed(v->cmd, "%s has the key of client %u, which lacks the role %s: choose another name, or use \"pbftctl apply assign %u %s\"",
			      v->bundle, v->client_id, v->role, v->client_id, v->role);
	rc = rc ?: write_bundle(v, admin_cluster(s), BUNDLE_CLIENT);
	if (!rc)
		report_client(v, role);
	return rc;
}

/* ---- the command ----------------------------------------------------------------------- */

static int prepare_client(struct invite *v, const char *machine, char name[NAME_MAX])
{
	char why[PBFT_REFUSAL_MAX];

	if (v->add || v->replace)
		return usage_error(v->cmd, "a client does not vote, so --client excludes --add and --replace");
	if (v->role && strcmp(v->role, PBFT_NO_ROLE) && pbft_role_name_check(v->role, why))
		return usage_error(v->cmd, "--role: %s", why);
	if (check_client_name(v->cmd, machine))
		return EXIT_USAGE;
	v->name = machine;
	sprintf(name, "%s.bundle", machine);
	if (!strcasecmp(name, CLIENTS_BUNDLE))
		return usage_error(v->cmd, CLIENTS_BUNDLE " has the operator's key: choose another name");
	return 0;
}

static int prepare_member(struct invite *v, const char *machine, char name[NAME_MAX])
{
	if (v->role)
		return usage_error(v->cmd, "--role needs --client");
	if (complete_endpoint(v->cmd, v->endpoint, machine))
		return EXIT_USAGE;
	bundle_name(name, v->endpoint);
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
	snprintf(v->admin_key, PATH_MAX, "%s/admin.key", dirname(dir));
	snprintf(dir, sizeof(dir), "%s", named);
	if (!access(v->admin_key, F_OK))
		v->dir = dirname(dir);
	snprintf(v->conf, PATH_MAX, "%s/cluster.conf", v->dir);
	differ = !pbft_cluster_open(&a, named, NULL, 0) && !pbft_cluster_open(&b, v->conf, NULL, 0) &&
		 a->cfg.cluster != b->cfg.cluster;
	pbft_cluster_close(a);
	pbft_cluster_close(b);
	return !differ ? 0 : usage_error(v->cmd, "PBFT_CLUSTER names another cluster than %s: give the directory that init has written by --dir",
					 v->conf);
}

static int prepare(struct invite *v, const char *machine)
{
	char name[NAME_MAX];

	if (!v->dir && find_directory(v))
		return EXIT_USAGE;
	if (v->add && v->replace)
		return usage_error(v->cmd, "--add and --replace exclude each other");
	if (v->key_file && (v->add || v->replace || v->client))
		return usage_error(v->cmd, "--standby-key changes nothing in the cluster, so it excludes --add, --replace and --client");
	if (strlen(v->dir) >= PATH_MAX - NAME_MAX - 1)
		return usage_error(v->cmd, "the name of the directory is too long");
	if ((v->client ? prepare_client : prepare_member)(v, machine, name))
		return EXIT_USAGE;
	sprintf(v->conf, "%s/cluster.conf", v->dir);
	sprintf(v->client_key, "%s/client.key", v->dir);
	sprintf(v->admin_key, "%s/admin.key", v->dir);
	sprintf(v->bundle, "%s/%s", v->dir, name);
	return find_service(v);
}

static int open_session(struct invite *v, struct admin_session **s, u64 deadline)
{
	const char *own_key = access(v->client_key, F_OK) ? NULL : v->client_key;
	const struct admin_options o = {
		.cluster_file = v->conf, .key_file = v->submitter ?: own_key, .deadline = deadline,
	};
	const int rc = admin_connect(s, v->cmd, &o) ?: admin_fetch(*s);

	if (rc == EXIT_TIMEOUT && o.key_file == v->client_key)
		failed(v->cmd, "if the client's key was rotated, copy the new one to %s", v->client_key);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *machine = NULL;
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
	struct admin_session *s = NULL;
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &machine, 1, 1) ?:
		 prepare(&v, machine);

	if (!rc && v.key_file)
		rc = check_own_service(&v, NULL) ?: invite_registered(&v);
	else if (!rc)
		rc = open_session(&v, &s, deadline) ?: (v.client ? invite_client : invite_member)(&v, s);
	admin_close(s);
	if (!rc && !v.client)
		report(&v);
	explicit_bzero(&v, sizeof(v));
	return rc;
}

const struct command cmd_invite = {
	.name = "invite",
	.args = "MACHINE [--client] [--role ROLE] [--replace VOTER] [--add] [--dir DIR] [-k FILE] [--service SERVICE] [--standby-key FILE] [--timeout SECONDS]",
	.summary = "Create the bundle that a machine uses to join a running cluster.",
	.help =
	"By default the machine becomes a standby. If changes need the signatures of more than\n"
	"one administrator, use pbftctl apply instead.\n"
	"  --client           register a client with a key of its own; MACHINE is any name\n"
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
