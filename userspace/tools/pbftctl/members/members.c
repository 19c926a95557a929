// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl members and submit, which read and change the membership. They connect to the cluster as
 * clients, because the membership is part of the replicated state.
 */
#include <inttypes.h>
#include <pbft/client.h>
#include <poll.h>

#include "tools/pbftctl/config/directory.h"
#include "tools/pbftctl/config/new_cluster.h"
#include "change.h"
#include "control.h"
#include "session.h"
#include "show_roles.h"
#include "lib/config/setting.h"
#include "lib/membership/members.h"
#include "tools/pbftctl/common/pbftctl.h"

#define PAUSE_MS	100

struct connection {
	const struct command *cmd;
	struct login login;
	bool dry_run, as_file;
	u64 deadline;
	struct pbft_cluster file;
	struct pbft_client *client;
	/* The path of our new private key, if the change replaces the key of @client. */
	const char *new_key;
	struct pbft_members m;
	struct pbft_members_fetch fetch;
	struct key_proofs proofs;
	struct pbft_members_op op, *result;
	u32 result_len;
	/* Last printed reason why the membership change is waiting. */
	char waits[400];
};

static void ignore_save(int err, const char *message)
{
}

static int open_client(struct connection *t)
{
	struct login *l = &t->login;
	u8 public_key[32];

	if (!login_key(l))
		return login_failed(t->cmd, l);
	if (!pbft_pubkey(public_key, l->key))
		directory_assume_key(t->cmd, &t->file, public_key);
	l->cluster_file = t->file.path;
	/* end() stores the configuration, and reports a failure. */
	pbft_cluster_on_save(&t->file, ignore_save);
	return login_client(l, &t->file, NULL, &t->client) ? 0 : login_failed(t->cmd, l);
}

static int open_connection(struct connection *t)
{
	return find_cluster_path(t->cmd, &t->login.cluster_file) ?:
	       find_with_admins(t->cmd, &t->file, t->login.cluster_file) ?: open_client(t);
}

/*
 * Parse the arguments and connect. @files receives the positional arguments, or is NULL if the
 * command takes none. Only members has the first option, and only submit has the last two.
 */
static int begin(struct connection *t, int argc, char **argv, const char **files)
{
	const struct opt opts[] = {
		{ .name = "print-file", .flag = &t->as_file },
		{ .name = "cluster", .letter = 'c', .value = &t->login.cluster_file },
		{ .name = "key", .letter = 'k', .value = &t->login.key_file },
		TIMEOUT_OPTION(&t->deadline),
		{ .name = "dry-run", .flag = &t->dry_run },
		{ .name = "new-key", .value = &t->new_key },
	};

	t->deadline = now_ns() + ADMIN_TIMEOUT;
	return parse_args(t->cmd, argc, argv, opts + !!files, ARRAY_SIZE(opts) - (files ? 1 : 2), files,
			  !!files, files ? COPIES_MAX : 0) ?: open_connection(t);
}

static int end(struct connection *t, int rc)
{
	if (t->m.now && !t->dry_run)
		directory_update(t->cmd, t->m.now, t->file.path, t->new_key);
	pbft_client_close(t->client);
	pbft_cluster_free(&t->file);
	pbft_members_free(&t->m);
	free(t->fetch.bytes);
	free(t->result);
	return rc;
}

/*
 * Run the operation in t->op, and store its result in t->result. On a timeout, the error message
 * includes t->waits (why the membership change is still pending), if that is set.
 */
static int call(struct connection *t, u32 len)
{
	const u64 now = now_ns();
	void *result = NULL;
	u8 status;
	int rc;

	progress_begin("waiting for the cluster");
	rc = now >= t->deadline ? -ETIMEDOUT :
				  pbft_client_call(t->client, &t->op, len, t->deadline - now,
						   &status, &result, &t->result_len);
	progress_end();
	free(t->result);
	t->result = result;
	if (rc == -ETIMEDOUT && t->waits[0])
		failed(t->cmd, "timeout: %s", t->waits);
	else if (rc)
		failed(t->cmd, "%s", pbft_client_explain(t->client, rc));
	else if (pbft_is_revoked_text(result, t->result_len))
		return failed(t->cmd, PBFT_REVOKED_TEXT);
	return rc == -ETIMEDOUT ? EXIT_TIMEOUT : rc ? EXIT_FAILED : 0;
}

static int fetch(struct connection *t)
{
	const bool first = !t->m.now;
	int rc;

	do {
		rc = call(t, pbft_members_fetch_op(&t->fetch, &t->m, &t->op)) ?:
		     pbft_members_fetch_result(&t->fetch, &t->m, t->result, t->result_len);
		if (rc == -ENODATA) {
			snprintf(t->waits, sizeof(t->waits),
				 "the membership is not in the replicated log yet: start each daemon with this cluster file, and open the replicas' ports for TCP");
			poll(NULL, 0, PAUSE_MS);
		}
	} while (rc == -EAGAIN || rc == -ENODATA);
	if (!rc && first && !t->dry_run)
		directory_roll_back(t->cmd, t->m.now, &t->file);
	return rc < 0 ? failed(t->cmd, "cannot read the membership from the cluster: %s", strerror(-rc)) : rc;
}

static int fetch_version(struct connection *t)
{
	const int rc = call(t, pbft_members_op(&t->op, PBFT_MEMBERS_VERSION, NULL, 0));

	if (!rc && t->result_len > PBFT_MEMBERS_HEAD && !t->result->code)
		t->m.version = t->result->body[0];
	return rc;
}

/* Describe the pending membership change, or return an empty string. */
static const char *describe_pending(const struct pbft_members *m)
{
	const u64 awaited =
		pbft_members_awaited(m) & ~pbft_members_reported(m, clock_ns(CLOCK_REALTIME));
	char names[PBFT_REPLICAS_TEXT_LEN];
	static char text[400];

	pbft_replicas_to_text(names, awaited);
	if (!m->next)
		text[0] = 0;
	else if (m->is.next.end)
		sprintf(text, "enough members are ready: epoch %u ends with batch %" PRIu64, m->now->cfg.epoch,
			m->is.next.end);
	else if (m->ledger.signing)
		sprintf(text, "enough members are ready: the voters sign the roster of epoch %u",
			m->next->cfg.epoch);
	else if (m->is.next.replaces)
		sprintf(text, "the replacement of replica %" PRIu64 " waits for %s", m->is.next.replaces - 1, names);
	else
		sprintf(text, "change %u waits for %s", m->now->change, names);
	return text;
}

static const char *role(const struct pbft_members *m, u32 id)
{
	if (id >= m->now->n_replicas)
		return "standby";
	return pbft_members_missed(m, clock_ns(CLOCK_REALTIME)) & BIT_ULL(id) ? "missing" : "voter";
}

static void print_as_json(const struct pbft_members *m, struct json_object *begun)
{
	struct json_object *o = json_object_get(begun) ?: json_object_new_object();
	struct json_object *list = json_object_new_array();
	const struct pbft_cluster *c = m->now;
	char where[PBFT_ENDPOINT_TEXT_LEN];

	put_u64(o, "epoch", c->cfg.epoch);
	put_u64(o, "change", c->change);
	put_u64(o, "faults", c->cfg.f);
	put_u64(o, "clients", pbft_cluster_clients(c));
	put_u64(o, "admins", c->n_admins);
	put_control(o, c);
	put_string(o, "under_way", describe_pending(m));
	put_u64(o, "cluster_version", m->version);
	put_string(o, "retain", pbft_value_text(where, PBFT_VALUE_RETENTION, c->retain));
	put_roles(o, m);
	put_json(o, "members", list);
	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		struct json_object *member = json_object_new_object();

		pbft_node_endpoint(where, &c->replicas[id]);
		put_u64(member, "id", id);
		put_string(member, "role", role(m, id));
		put_u64(member, "weight", PBFT_VOTERS(&c->cfg)->weight[id]);
		put_string(member, "endpoint", where);
		put_string(member, "owner", c->replicas[id].name);
		json_object_array_add(list, member);
	}
	print_json(o);
}

/* @json has further fields for --json, or is NULL. */
static int print_members(const struct pbft_members *m, struct json_object *json)
{
	const struct pbft_cluster *c = m->now;
	char where[PBFT_ENDPOINT_TEXT_LEN];

	if (wants_json) {
		print_as_json(m, json);
		return 0;
	}
	printf("epoch %u, change %u: %u voters, %s; %u clients; %u of %u administrators sign\n",
	       c->cfg.epoch, c->change, c->cfg.n, SURVIVED(&c->cfg), pbft_cluster_clients(c),
	       c->approvals, c->n_admins);
	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		pbft_node_endpoint(where, &c->replicas[id]);
		printf("%3u  %-8s %s", id, role(m, id), where);
		if (c->replicas[id].name[0])
			printf("  of %s", c->replicas[id].name);
		if (c->cfg.weight[id])
			printf("  weight %u", c->cfg.weight[id]);
		putchar('\n');
	}
	print_control(c);
	if (m->version)
		printf("cluster version %u\n", m->version);
	if (c->retain)
		printf("Retain = %s\n", pbft_value_text(where, PBFT_VALUE_RETENTION, c->retain));
	print_roles(m, true);
	if (m->next)
		puts(describe_pending(m));
	return 0;
}

static int run_members(const struct command *cmd, int argc, char **argv)
{
	struct connection t = { .cmd = cmd };

	return end(&t, begin(&t, argc, argv, NULL) ?: fetch(&t) ?: fetch_version(&t) ?:
		       (t.as_file ? print_file(cmd, "cluster_file", pbft_cluster_text(t.m.now)) :
				    print_members(&t.m, NULL)));
}

/* ---- submit ---------------------------------------------------------------------------- */

/* Apply the change locally, as the replicas will, and return the outcome in *@then. */
static int simulate_change(struct connection *t, const struct pbft_change *ch,
			   struct pbft_members *then)
{
	const struct pbft_log_head head = { .seq = 1, .time = clock_ns(CLOCK_REALTIME) };
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	const struct pbft_node *submitter;
	int rc = fetch(t) ?: fetch_version(t);

	t->waits[0] = 0;
	then->version = t->m.version;
	if (rc)
		return rc;
	if (t->m.version < PBFT_CLUSTER_VERSION_MIN)
		return failed(t->cmd, "the cluster's version is below %u: upgrade the replicas first, or use their release of pbftctl",
			      PBFT_CLUSTER_VERSION_MIN);
	if (ch->cluster == t->m.now->cfg.cluster && ch->number != t->m.now->change + 1ull)
		return failed(t->cmd, "refused: change number %" PRIu64 " is %s: the next change must have number %u; \"pbftctl members\" updates a cluster file, with which you can write and sign the change again",
			      ch->number, ch->number > t->m.now->change ? "too high" : "already used",
			      t->m.now->change + 1);
	if (pbft_members_decode(then, t->m.bytes, t->m.len) ||
	    pbft_members_change(then, ch, &head, why) ||
	    lockout_check(ch, &t->proofs, t->m.now, then->now, why))
		return failed(t->cmd, "refused: %s%s", why,
			      ch->n_signed ? "" : "; sign it with \"pbftctl sign FILE --key admin.key\"");
	if (check_shared_roles(t->cmd, ch, &t->m, then))
		return EXIT_FAILED;
	/*
	 * The change must not revoke the client that submits it. We do not know that anybody still
	 * has another client's key, so the next change might be impossible to submit.
	 */
	submitter = pbft_cluster_client(then->now, t->login.id);
	if (!submitter || submitter->removed)
		return failed(t->cmd, "refused: the change revokes client %u, which submits it: submit it as a client that remains",
			      t->login.id);
	if (mixed_loopback(then->next ?: then->now))
		failed(t->cmd, "warning: %s, unless both are on one host", mixed_loopback(then->next ?: then->now));
	if (then->now->approvals > max(t->m.now->approvals, lockout_proven(ch, &t->proofs, then->now)))
		failed(t->cmd, "warning: fewer administrators have signed this change than the next one will need");
	return 0;
}

static int submit_change(struct connection *t, const struct pbft_change *ch,
			 struct pbft_members *then)
{
	char *text = pbft_change_text(ch);
	int rc = !text || strlen(text) > sizeof(t->op.body) ?
		 failed(t->cmd, "the change is too long: split it in two") :
		 call(t, pbft_members_op(&t->op, PBFT_MEMBERS_CHANGE, text, strlen(text)));

	free(text);
	if (rc || (pbft_is_members_op(t->result, t->result_len) && !t->result->code))
		return rc;
	return simulate_change(t, ch, then) ?: failed(t->cmd, "refused: the members changed meanwhile; submit it again");
}

static bool replaces_own_key(const struct connection *t, const struct pbft_members *then)
{
	const struct pbft_node *was = pbft_cluster_client(t->m.now, t->login.id);
	const struct pbft_node *is = pbft_cluster_client(then->now, t->login.id);

	return was && is && memcmp(was->public_key, is->public_key, sizeof(is->public_key));
}

/*
 * The change replaces the key of the client that submits it. Require the matching private key
 * (--new-key), so that a mistyped public key cannot lock that client out.
 */
static int check_new_key(const struct connection *t, const struct pbft_members *then)
{
	u8 key[32], public_key[32];
	int rc;

	if (!t->new_key)
		return failed(t->cmd, "refused: the change replaces the key of client %u, which submits it: add --new-key FILE",
			      t->login.id);
	rc = load_client_key(t->cmd, key, public_key, t->new_key);
	explicit_bzero(key, sizeof(key));
	if (!rc && memcmp(public_key, pbft_cluster_client(then->now, t->login.id)->public_key, 32))
		return failed(t->cmd, "refused: %s is not the key that the change gives to client %u",
			      t->new_key, t->login.id);
	return rc;
}

/*
 * Submit a change that replaces the submitting client's own key. Replicas may drop the old key
 * before they reply, so ignore the result, and confirm the change by reconnecting with the new key.
 */
static int submit_own_key(struct connection *t, const struct pbft_change *ch,
			  const struct pbft_members *then)
{
	const u64 call_timeout = 5 * t->file.cfg.t_base;
	char *text = pbft_change_text(ch);
	struct pbft_node *self = (struct pbft_node *)pbft_cluster_client(&t->file, t->login.id);
	void *result = NULL;
	u8 status;
	u32 len;

	if (!text || strlen(text) > sizeof(t->op.body)) {
		free(text);
		return failed(t->cmd, "the change is too long: split it in two");
	}
	len = pbft_members_op(&t->op, PBFT_MEMBERS_CHANGE, text, strlen(text));
	pbft_client_call(t->client, &t->op, len, call_timeout, &status, &result, &len);
	free(result);
	free(text);
	pbft_client_close(t->client);
	t->client = NULL;
	t->login.key_file = t->new_key;
	memcpy(self->public_key, pbft_cluster_client(then->now, t->login.id)->public_key, 32);
	snprintf(t->waits, sizeof(t->waits), "the new key is not accepted yet: see pbftctl members");
	return open_client(t) ?: fetch(t);
}

static int await_epoch(struct connection *t, const struct pbft_change *ch,
		       const struct pbft_members *then)
{
	const struct pbft_members *m = &t->m;
	int rc;

	snprintf(t->waits, sizeof(t->waits), "change %" PRIu64 " is accepted", ch->number);
	while (!(rc = fetch(t)) && then->next && m->now->cfg.epoch == ch->epoch) {
		if (!m->next || m->is.next.replaces || m->now->change != ch->number)
			return failed(t->cmd, "change %" PRIu64 " was dropped, or has expired", ch->number);
		/* The signing of the roster takes only a moment. */
		if (!wants_json && strcmp(t->waits, describe_pending(m)) &&
		    (!m->ledger.signing || m->is.next.end))
			puts(describe_pending(m));
		fflush(stdout);
		snprintf(t->waits, sizeof(t->waits), "%s", describe_pending(m));
		poll(NULL, 0, PAUSE_MS);
	}
	if (!rc && then->next &&
	    (m->now->change != ch->number || pbft_voters_not_in(m->now, then->next)))
		return failed(t->cmd, "another membership change has taken effect meanwhile: see pbftctl members");
	return rc;
}

/*
 * If @ch does nothing but lower Mtu, set then->next to its outcome according to the cluster file. A
 * path that needs this change may lose every download of the membership, until the change is made.
 */
static bool lowers_mtu(const struct connection *t, const struct pbft_change *ch,
		       struct pbft_members *then)
{
	char why[PBFT_REFUSAL_MAX];

	if (t->dry_run || ch->n_steps != 1 || ch->steps->kind != pbft_step_kind("set") ||
	    pbft_change_verify(ch, &t->file, why))
		return false;
	if (pbft_change_apply(ch, &t->file, 1, PBFT_CLUSTER_VERSION_MAX, &then->now, &then->next,
			      why))
		*then = (struct pbft_members){ 0 };
	return then->next && then->next->mtu < t->file.mtu;
}

/*
 * Does the change register a machine and also make it a voter? That machine can join only with the
 * cluster file that the change leaves, so it is of no use to wait for it.
 */
static bool awaits_newcomer(const struct pbft_members *then, u32 serials)
{
	for (u32 id = 0; then->next && id < then->next->n_replicas; id++)
		if (then->next->replicas[id].serial > serials)
			return true;
	return false;
}

static int await_change(struct connection *t, const struct pbft_change *ch,
			const struct pbft_members *then, u32 serials, struct json_object *json)
{
	const bool newcomer = awaits_newcomer(then, serials);
	const int rc = (newcomer ? fetch(t) : await_epoch(t, ch, then)) ?: print_members(&t->m, json);

	if (!rc && newcomer && !wants_json)
		puts("The new machine must join within ten minutes. For its bundle, its owner runs pbftctl join\n"
		     "with the updated cluster file and --fingerprint, or without a card repeats pbftctl invite.");
	return rc;
}

static int carry_out(struct connection *t, const struct pbft_change *ch, struct json_object *json)
{
	struct pbft_members then = { 0 };
	bool own_key = false;
	u32 serials = U32_MAX;
	int rc = 0;

	if (!lowers_mtu(t, ch, &then)) {
		rc = simulate_change(t, ch, &then);
		own_key = !rc && replaces_own_key(t, &then);
		serials = rc ? 0 : t->m.now->serials;
	}
	if (own_key)
		rc = check_new_key(t, &then);
	if (!rc)
		warn_of_empty_roles(t->cmd, ch, &then);
	if (!rc && t->dry_run)
		rc = print_members(&(struct pbft_members){
			.now = then.next ?: then.now, .rules = then.rules, .version = then.version,
		}, json);
	else if (!rc)
		rc = (own_key ? submit_own_key(t, ch, &then) : submit_change(t, ch, &then)) ?:
		     await_change(t, ch, &then, serials, json);
	pbft_members_free(&then);
	return rc;
}

static int run_submit(const struct command *cmd, int argc, char **argv)
{
	struct connection t = { .cmd = cmd };
	struct pbft_change ch = { 0 };
	const char *files[COPIES_MAX + 1] = {};
	const int rc = begin(&t, argc, argv, files) ?: load_change(cmd, &ch, &t.proofs, files) ?:
		       carry_out(&t, &ch, NULL);

	pbft_change_free(&ch);
	return end(&t, rc);
}

/* ---- submitting changes for other commands: see session.h ------------------------------ */

struct admin_session {
	struct connection t;
};

int admin_connect(struct admin_session **s, const struct command *cmd, const struct admin_options *o)
{
	struct pbft_cluster *copy;
	struct connection *t;

	*s = calloc(1, sizeof(**s));
	if (!*s)
		return failed(cmd, "out of memory");
	t = &(*s)->t;
	t->cmd = cmd;
	t->login = (struct login){ .cluster_file = o->cluster_file, .key_file = o->key_file };
	t->new_key = o->new_key;
	t->dry_run = o->dry_run;
	t->deadline = o->deadline;
	if (!o->cluster)
		return open_connection(t);
	if (pbft_cluster_copy(&copy, o->cluster, NULL, 0))
		return failed(cmd, "out of memory");
	t->file = *copy;
	free(copy);
	return open_client(t);
}

int admin_fetch(struct admin_session *s)
{
	return fetch(&s->t);
}

const struct pbft_cluster *admin_cluster(const struct admin_session *s)
{
	return s->t.m.now;
}

const struct pbft_members *admin_members(const struct admin_session *s)
{
	return &s->t.m;
}

struct pbft_client *admin_client(const struct admin_session *s)
{
	return s->t.client;
}

int admin_submit(struct admin_session *s, const struct pbft_change *ch)
{
	struct connection *t = &s->t;
	struct pbft_members then = { 0 };
	const int rc = simulate_change(t, ch, &then) ?: submit_change(t, ch, &then) ?: fetch(t);

	pbft_members_free(&then);
	return rc;
}

int admin_check_steps(struct admin_session *s, const struct pbft_change *ch)
{
	const struct pbft_log_head head = { .seq = 1, .time = clock_ns(CLOCK_REALTIME) };
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	struct connection *t = &s->t;
	struct pbft_members then = {};
	int rc;

	if (!t->m.now || t->m.next || !ch->n_signed)
		return 0;
	rc = fetch_version(t);
	then.version = t->m.version;
	if (!rc && !pbft_members_decode(&then, t->m.bytes, t->m.len))
		then.now->approvals = min(then.now->approvals, ch->n_signed);
	if (!rc && (!then.now || pbft_members_change(&then, ch, &head, why)))
		rc = failed(t->cmd, "refused: %s", why);
	pbft_members_free(&then);
	return rc;
}

int admin_carry_out(struct admin_session *s, const struct pbft_change *ch,
		    const struct key_proofs *proofs, struct json_object *json)
{
	int rc;

	s->t.proofs = *proofs;
	rc = carry_out(&s->t, ch, json);
	json_object_put(json);
	return rc;
}

void admin_close(struct admin_session *s)
{
	if (s)
		end(&s->t, 0);
	free(s);
}

#define CLIENT_HELP \
	"  -c, --cluster FILE  the cluster file of the current or an earlier epoch; it is\n" \
	"                      updated in place\n" \
	"  -k, --key FILE      the private key of a client\n" \
	"  --timeout SECONDS   exit with status 3 after this time; default 180\n"

const struct command cmd_members = {
	.name = "members",
	.args = "[-c CLUSTERFILE] [-k FILE] [--timeout SECONDS] [--print-file]",
	.summary = "Print the members, administrators and roles, and what a change waits for.",
	.help = CLIENT_HELP
	"  --print-file        print the current cluster file instead\n",
	.run = run_members,
};

const struct command cmd_submit = {
	.name = "submit",
	.args = "FILE... [-c CLUSTERFILE] [-k FILE] [--timeout SECONDS] [--dry-run] [--new-key FILE]",
	.summary = "Submit a signed change, and wait until it takes effect.",
	.help = CLIENT_HELP
	"  --new-key FILE      the client's new private key, if the change rotates its key\n"
	"  --dry-run           only print the resulting membership\n"
	"Several files are copies of one change, whose signatures are combined.\n"
	"A change waits up to ten minutes for its members to become ready, even if this command\n"
	"times out. Their logs say why they are not ready. The step \"drop\" cancels the\n"
	"change. Once this command has succeeded, standbys may be switched off.\n",
	.run = run_submit,
};
