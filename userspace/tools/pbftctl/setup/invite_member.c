// SPDX-License-Identifier: GPL-2.0
/*
 * Invites a machine. It becomes a standby (a member that does not vote). With --add or --replace,
 * the same change makes it a voter once it has joined. Running the command again resumes with the
 * same key, as long as that is the standby's.
 *
 * No two members may have one endpoint. So a machine that replaces the voter at its own endpoint
 * stands by at a spare port, and the change that replaces the voter swaps the two endpoints.
 */
#include <unistd.h>

#include "invite.h"
#include "tools/pbftctl/common/daemons.h"

#define SPARE_PORT	10000	/* how far the spare port is from the voter's */

/* Where a machine is to be. */
struct place {
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];
	char standby_at[PBFT_ENDPOINT_TEXT_LEN];	/* @endpoint, or its spare port */
	const struct pbft_node *voter;		/* the one that it replaces, or NULL */
	const struct pbft_node *standby;	/* the member that is at @standby_at, or NULL */
};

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

static int find_voter(struct invite *v, const struct pbft_cluster *c, struct place *p)
{
	char err[1024];
	u64 id;

	/* parse_value() would take the host name 1e1 for the id 10. */
	if (pbft_number_from_text(&id, v->replace, PBFT_N_MAX - 1)) {
		p->voter = &c->replicas[id];
	} else {
		p->voter = find_machine(c, v->replace, VOTING_MEMBER, err, sizeof(err));
		if (!p->voter)
			return failed(v->cmd, "--replace names no voter: %s", err);
	}
	return p->voter < c->replicas + c->n_replicas ? 0 :
	       failed(v->cmd, "--replace %s: no voter has this id or name: see pbftctl members",
		      v->replace);
}

/* The endpoint of a voter is taken over only from one that has gone. */
static int take_spare_port(struct invite *v, const struct pbft_cluster *c, struct place *p)
{
	const struct pbft_node *node = p->standby;
	const u16 port = pbft_address_port(&node->endpoint);

	if (node != p->voter)
		return failed(v->cmd, "%s is the endpoint of voter %u: if that machine has lost its disk, use --replace %u; else give the new machine another name or port",
			      p->endpoint, node->id, node->id);
	if (voter_runs(c, node->id))
		return failed(v->cmd, "voter %u runs at %s, so there is nothing to replace there", node->id,
			      p->endpoint);
	sprintf(strrchr(p->standby_at, ':'), ":%u",
		port + SPARE_PORT <= U16_MAX ? port + SPARE_PORT : port - SPARE_PORT);
	p->standby = member_at(c, p->standby_at);
	if (p->standby && p->standby->id < c->n_replicas)
		return failed(v->cmd, "the spare port %s is the endpoint of voter %u: give the new machine another name or port",
			      p->standby_at, p->standby->id);
	return 0;
}

static int find_place(struct invite *v, const struct pbft_node *m, struct place *p)
{
	const struct pbft_cluster *c = admin_cluster(v->session);

	*p = (struct place){};
	strcpy(p->standby_at, pbft_node_endpoint(p->endpoint, m));
	p->standby = member_at(c, p->endpoint);
	return (v->replace ? find_voter(v, c, p) : 0) ?:
	       p->standby && p->standby->id < c->n_replicas ? take_spare_port(v, c, p) : 0;
}

static bool will_vote(const struct pbft_cluster *next, const struct pbft_node *node)
{
	node = pbft_cluster_serial(next, node->serial);
	return node && node->id < next->n_replicas;
}

/* Does the pending change already make the standby a voter, in the place of the right one? */
static bool is_promoted(const struct pbft_members *m, const struct place *p)
{
	return m->next && p->standby && will_vote(m->next, p->standby) &&
	       (p->voter ? !will_vote(m->next, p->voter) : m->next->n_replicas > m->now->n_replicas);
}

static void add_standby(struct invite *v, const struct place *p, const struct pbft_node *m,
			const char *owner)
{
	char public_key[PBFT_KEY_TEXT_LEN + 1], sign_key[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(public_key, m->public_key);
	pbft_key_to_text(sign_key, m->sign_key);
	/* That machine was reinstalled, or never got its bundle. */
	if (p->standby)
		add_step(v, "forget %u", p->standby->id);
	add_step(v, "standby %s %s %s", p->standby_at, public_key, sign_key);
	add_owner(v, m->sign_key, owner);
}

static void add_steps(struct invite *v, const struct place *p, const struct pbft_node *m,
		      const char *owner)
{
	const struct pbft_members *members = admin_members(v->session);
	const bool known = p->standby && !memcmp(p->standby->sign_key, m->sign_key, 32);
	const u32 id = known ? p->standby->id : pbft_cluster_members(members->now) + v->new_standbys++;

	if (!known)
		add_standby(v, p, m, owner);
	if ((!v->add && !p->voter) || (known && is_promoted(members, p)))
		return;
	if (v->add)
		add_step(v, "add %u", id);
	else
		add_step(v, "replace %u %u", p->voter->id, id);
	if (strcmp(p->standby_at, p->endpoint))
		add_step(v, "move %u %s move %u %s", p->voter->id, p->standby_at, id, p->endpoint);
}

int admit_machine(struct invite *v, const struct pbft_node *m, const char *owner)
{
	struct place p;
	const int rc = find_place(v, m, &p);

	if (!rc)
		add_steps(v, &p, m, owner);
	return rc;
}

/* ---- a machine whose key is made here -------------------------------------------------- */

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

/*
 * An earlier init or invite may have left a bundle for this machine. Set *@usable if its key is
 * still that of the standby, and take the key. Keys end with their epoch, so most old bundles are
 * obsolete, and may be replaced. Fail if the file is anything else.
 */
static int read_old_bundle(struct invite *v, const struct pbft_cluster *c, const struct place *p,
			   bool *usable)
{
	const struct pbft_node *owner;
	struct bundle old;
	int rc;

	*usable = false;
	if (access(v->bundle.s, F_OK))
		return 0;
	rc = bundle_read(v->cmd, &old, v->bundle.s);
	owner = rc ? NULL : bundle_key_owner(c, old.key);
	if (owner == p->voter)
		owner = NULL;
	if (rc || old.cluster.cfg.cluster != c->cfg.cluster || (owner && owner != p->standby))
		rc = failed(v->cmd, "%s exists, and is no bundle of this cluster for %s: move it away",
			    v->bundle.s, p->endpoint);
	/* The key of a former voter has been in use, and may have leaked with its disk. */
	*usable = !rc && owner && old.role == BUNDLE_STANDBY;
	if (*usable)
		memcpy(v->b.key, old.key, sizeof(old.key));
	bundle_free(&old);
	return rc;
}

/* Give @m the keys of the machine. Set *@joined if its daemon runs already, with a key that we lack. */
static int find_keys(struct invite *v, const struct place *p, struct pbft_node *m, bool *joined)
{
	const struct pbft_cluster *c = admin_cluster(v->session);
	enum standby_state state = STANDBY_ABSENT;
	bool usable;
	const int rc = read_old_bundle(v, c, p, &usable);

	if (rc || usable)
		return rc ?: derive_keys(v->cmd, m, v->b.key);
	if (p->standby)
		state = ask_standby(c, p->standby->id);
	/* At a spare port, it is the lost machine itself, with the bundle of its last replacement. */
	if (state == STANDBY_UNPROVEN && !strcmp(p->standby_at, p->endpoint))
		return failed(v->cmd, "a daemon runs at %s, but does not show the key of standby %u: if it has just started, try again; if it belongs to another cluster, give this machine another port",
			      p->standby_at, p->standby->id);
	*joined = state == STANDBY_RUNNING;
	if (*joined)
		memcpy(m->sign_key, p->standby->sign_key, sizeof(m->sign_key));
	return *joined ? 0 : take_new_key(v, m);
}

/* A machine whose key is made here belongs to our own administrator's organisation. */
static const char *own_name(const struct invite *v)
{
	const struct pbft_node *admin = NULL;
	u8 key[32], sign_key[32];
	char err[512];

	if (!load_key_once(pbft_key_load, v->admin_key.s, key, err, sizeof(err)) &&
	    !pbft_sign_key(sign_key, key))
		admin = pbft_cluster_admin(admin_cluster(v->session), sign_key);
	explicit_bzero(key, sizeof(key));
	return admin ? admin->name : "";
}

static void report(const struct invite *v, const struct place *p, u32 standby, bool joined)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "bundle", joined ? "" : v->bundle.s);
		put_u64(o, "standby", standby);
		print_json(o);
		return;
	}
	if (joined) {
		printf("%s has joined already, and needs no bundle.%s\n", p->endpoint,
		       v->add || v->replace ? " pbftctl members shows when it votes." : "");
		return;
	}
	printf("%s is registered as standby %u: a replica that gets all data when it becomes a voter.%s\n",
	       p->standby_at, standby,
	       v->add || v->replace || v->key_file ? "" : " An application's machine needs --client instead.");
	printf("Copy %s to its machine, and run there: pbftctl join BUNDLE\n", v->bundle.s);
	if (v->add || v->replace)
		printf("It becomes a voter if it joins within ten minutes; else repeat this command.\n");
	if (v->replace)
		printf("The replaced voter is then standby %u: remove it by \"pbftctl apply forget %u\".\n",
		       standby, standby);
}

static int parse_machine(struct invite *v, struct pbft_node *m)
{
	char endpoint[ENDPOINT_MAX];
	const int rc = complete_endpoint(v->cmd, endpoint, v->name);
	const char *wrong = rc ? NULL : pbft_node_set_endpoint(m, endpoint);

	return wrong ? failed(v->cmd, "%s: %s", endpoint, wrong) : rc;
}

int invite_machine(struct invite *v)
{
	const struct pbft_cluster *c;
	struct pbft_node m = {};
	bool joined = false;
	struct place p;
	u32 standby;
	int rc = parse_machine(v, &m) ?: find_place(v, &m, &p) ?:
		 check_own_service(v, admin_cluster(v->session)) ?: find_keys(v, &p, &m, &joined);

	if (rc)
		return rc;
	add_steps(v, &p, &m, own_name(v));
	standby = p.standby ? p.standby->id : 0;
	rc = propose(v);
	c = admin_cluster(v->session);
	if (rc)
		return rc;
	/* A standby that runs may have become a voter by now, with new keys. */
	if (!joined && !pbft_cluster_member(c, m.sign_key))
		return failed(v->cmd, "the cluster no longer has the standby at %s: see pbftctl members",
			      p.standby_at);
	if (!joined) {
		standby = pbft_cluster_member(c, m.sign_key)->id;
		rc = write_bundle(v, c, BUNDLE_STANDBY);
	}
	if (!strcmp(v->b.service, "mvcc") && !c->retain)
		failed(v->cmd, "warning: the cluster has no setting Retain, so this machine does not vote to discard history unless you give its daemon the others' --retain; \"pbftctl apply set Retain=TIME\" decides for all");
	if (!rc)
		report(v, &p, standby, joined);
	return rc;
}

int invite_registered(struct invite *v)
{
	struct pbft_cluster c = { 0 };
	struct pbft_node m = {};
	struct place p = {};
	bool usable;
	int rc = check_own_service(v, NULL) ?: parse_machine(v, &m) ?:
		 load_cluster(v->cmd, &c, v->conf.s) ?:
		 load_key(v->cmd, v->b.key, m.public_key, v->key_file);

	if (!rc) {
		strcpy(p.standby_at, pbft_node_endpoint(p.endpoint, &m));
		p.standby = member_at(&c, p.endpoint);
	}
	if (p.standby && p.standby->id >= c.n_replicas && p.standby == bundle_key_owner(&c, v->b.key))
		rc = read_old_bundle(v, &c, &p, &usable) ?: write_bundle(v, &c, BUNDLE_STANDBY);
	else if (!rc)
		rc = failed(v->cmd, "%s has no standby at %s with the key in %s: submit the step \"standby\", and update that cluster file",
			    v->conf.s, p.endpoint, v->key_file);
	if (!rc)
		report(v, &p, p.standby->id, false);
	pbft_cluster_free(&c);
	return rc;
}
