// SPDX-License-Identifier: GPL-2.0
/* pbftctl change and sign: write and sign a membership change. Both work without the cluster. */
#include <inttypes.h>
#include <unistd.h>

#include "tools/pbftctl/common/daemons.h"
#include "tools/pbftctl/config/directory.h"
#include "lib/util/file.h"
#include "change.h"
#include "control.h"
#include "session.h"

#define REFRESH_TIMEOUT	(10 * NSEC_PER_SEC)

int find_with_admins(const struct command *cmd, struct pbft_cluster *c, const char *path)
{
	return find_cluster(cmd, c, path) ?: c->n_admins ? 0 :
	       failed(cmd, "the cluster file has no [Admin] section, so the membership cannot be changed: add administrators with \"pbftctl found\"");
}

/*
 * Warn if a membership change assigns the same setting twice. This is not an error, because
 * replicas accept it and use the last value.
 */
static void warn_of_overrides(const struct command *cmd, const struct pbft_change *ch)
{
	for (const struct pbft_step *a = ch->steps; a < ch->steps + ch->n_steps; a++)
		for (const struct pbft_step *b = a + 1; b < ch->steps + ch->n_steps; b++)
			if (a->kind == b->kind && !strcmp(a->kind->name, "set") &&
			    !strncmp(a->arg[0], b->arg[0], strcspn(a->arg[0], "=") + 1))
				failed(cmd, "warning: the step set %s has no effect, because the later step set %s overrides it",
				       a->arg[0], b->arg[0]);
}

/* Return advice for the refusal @why. The replicas' words have none, because they know no tools. */
static const char *remedy(const char *why)
{
	static const char *const remedies[][2] = {
		{ "is not a standby", "; the step remove makes a voter a standby, and \"pbftctl members\" shows who is one" },
		{ "is not a voter", "; the step forget removes a standby, and \"pbftctl members\" shows who votes" },
		{ "there is no replica", "; \"pbftctl members\" lists the replicas" },
		{ "there is no client", "; \"pbftctl members\" lists the clients" },
		{ "a cluster needs at least", "; \"pbftctl members\" lists them, and \"pbftctl invite MACHINE --replace VOTER\" exchanges one" },
		{ "is not a permission", "; the step is allow ROLE read|write PREFIX" },
		{ "is not a share", "; the step is share ROLE PERCENT, and 100 lifts the limit" },
		{ "is not an id", "; an id is a number, and \"pbftctl invite NAME --client\" registers a client by name" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(remedies); i++)
		if (strstr(why, remedies[i][0]))
			return remedies[i][1];
	return "";
}

int validate_change(struct signing *s)
{
	const struct command *cmd = s->cmd;
	const struct pbft_cluster *c = s->before;
	const struct pbft_change *ch = &s->ch;
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	struct pbft_cluster *now, *next;
	int rc = 0;

	if (ch->cut_word && pbft_change_edits_rules(ch))
		return failed(cmd, "a # within a word begins a comment, and could shorten a prefix: write %%23, or put a space before the comment");
	if (pbft_change_verify(ch, c, why))
		return failed(cmd, "%s, according to the cluster file; if that file is out of date, \"pbftctl members\" updates it", why);
	if (pbft_change_apply(ch, c, 1, PBFT_CLUSTER_VERSION_MAX, &now, &next, why))
		return failed(cmd, "%s%s", why, remedy(why));
	s->after = now;
	warn_of_overrides(cmd, ch);
	warn_of_owners(cmd, next ?: now);
	if (next && next->cfg.clock_skew && next->cfg.clock_skew <
	    min_t(u64, NSEC_PER_MSEC, c->cfg.clock_skew ?: U64_MAX))
		rc = failed(cmd, "with a ClockSkew below 1ms no batch would be accepted: is the unit right?");
	pbft_cluster_close(next);
	return rc;
}

void signing_free(struct signing *s)
{
	pbft_change_free(&s->ch);
	pbft_cluster_close(s->after);
}

/* ---- change ---------------------------------------------------------------------------- */

/*
 * A change names its epoch. An epoch may have ended since the file was written, in particular by
 * itself after pbftctl invite, so ask the members.
 */
int find_current(const struct command *cmd, struct pbft_cluster *c, const char *path)
{
	const int rc = find_with_admins(cmd, c, path);

	if (rc || !follow_epochs(c))
		return rc;
	failed(cmd, "warning: the cluster has moved on to epoch %u, so the ids of members are those that pbftctl members shows now",
	       c->cfg.epoch);
	directory_update(cmd, c, c->path, NULL);
	return 0;
}

static int run_change(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, **words = calloc(argc + 1, sizeof(*words));
	const struct opt opts[] = { { .name = "cluster", .letter = 'c', .value = &path } };
	struct pbft_cluster c = { 0 };
	struct signing s = { .cmd = cmd, .before = &c };
	int rc;

	if (!words)
		return failed(cmd, "out of memory");
	rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), words, 1, argc) ?:
		     find_current(cmd, &c, path)				 ?:
		     compose(cmd, &s.ch, &c, words)				 ?:
		     validate_change(&s)					 ?:
		     print_file(cmd, "change", pbft_change_text(&s.ch));
	if (!rc && isatty(STDOUT_FILENO) && !wants_json)
		failed(cmd, "nothing has changed: this text is for pbftctl sign and submit, and pbftctl apply does all three");
	signing_free(&s);
	pbft_cluster_free(&c);
	free(words);
	return rc;
}

/* ---- sign ------------------------------------------------------------------------------ */

static int add_signature(struct signing *s, const u8 key[32], const char *path)
{
	struct pbft_change *ch = &s->ch;
	const struct pbft_node *admin;
	u8 sign_key[32];

	if (pbft_sign_key(sign_key, key))
		return failed(s->cmd, "cannot derive the SignKey: libcrypto lacks Ed25519 or memory");
	admin = pbft_cluster_admin(s->before, sign_key);
	if (!admin) {
		admin = pbft_cluster_admin(s->after, sign_key);
		if (!admin)
			return failed(s->cmd, "%s: the key belongs to no administrator in the cluster file or in the change; init has written the first one's key to admin.key",
				      path);
		return key_proofs_add(&s->proofs, ch, admin->id, key) ?
		       failed(s->cmd, "cannot add the signature that proves possession of the new administrator key") : 0;
	}
	for (u32 i = 0; i < ch->n_signed; i++)
		if (ch->signature[i].admin == admin->id)
			return 0;
	ch->signature[ch->n_signed].admin = admin->id;
	return pbft_sign(ch->signature[ch->n_signed++].b, key, &ch->digest) ?
	       failed(s->cmd, "out of memory") : 0;
}

int sign_with(struct signing *s, const char *key_path)
{
	u8 key[32], public_key[32];
	const int rc = load_key(s->cmd, key, public_key, key_path) ?: add_signature(s, key, key_path);

	explicit_bzero(key, sizeof(key));
	return rc;
}

int write_change(const struct signing *s, const char *path)
{
	char *text = key_proofs_text(&s->proofs, &s->ch);
	const int rc = text ? pbft_file_replace(path, text, strlen(text)) : -ENOMEM;

	free(text);
	return rc ? failed(s->cmd, "%s cannot be written: %s", path, strerror(-rc)) : 0;
}

u32 signatures_needed(const struct signing *s)
{
	return s->before->approvals - min(s->before->approvals, s->ch.n_signed);
}

const char *newcomer_text(const struct signing *s)
{
	return lockout_unproven(&s->ch, &s->proofs, s->before, s->after) ?
	       ", and so must the new administrator" : "";
}

static const struct pbft_node *admin_by_id(const struct pbft_cluster *c, u64 id)
{
	for (u32 i = 0; i < c->n_admins; i++)
		if (c->admins[i].id == id)
			return &c->admins[i];
	return NULL;
}

/* Return the client, administrator or member that the first argument of @step names, or NULL. */
static const struct pbft_node *subject_of(const struct pbft_cluster *c, const struct pbft_step *step)
{
	u8 key[32];
	u64 id;

	if (step->kind == pbft_step_kind("owner") && pbft_key_from_text(key, step->arg[0]))
		return pbft_cluster_admin(c, key) ?: pbft_cluster_member(c, key);
	if (!step->kind->n_args || !pbft_number_from_text(&id, step->arg[0], U32_MAX))
		return NULL;
	if (step->kind == pbft_step_kind("admin") || step->kind == pbft_step_kind("dismiss"))
		return admin_by_id(c, id);
	return argument_of(step->kind, 0) == ARG_CLIENT ? pbft_cluster_client(c, id) : NULL;
}

static const char *describe_step(const struct pbft_cluster *c, const struct pbft_step *step)
{
	static char text[512 + PBFT_CLIENT_NAME_MAX + 3 * PBFT_PREFIX_TEXT_SIZE];
	const struct pbft_node *subject = subject_of(c, step);
	const char *description = step->kind->description;
	char *out = text;

	if (step->kind == pbft_step_kind("assign") && !strcmp(step->arg[1], PBFT_NO_ROLE))
		description = "client $1 has no role, and may read and write every key";
	if (step->kind == pbft_step_kind("allow") && !strcmp(step->arg[2], "*"))
		description = "the role $1 may $2 every key";
	if (step->kind == pbft_step_kind("share") && strchr(step->arg[1], '%'))
		description = "the role $1 has a share of $2 of the replicas' time";
	if (step->kind == pbft_step_kind("share") && !strncmp(step->arg[1], "100", 3))
		description = "the role $1 has no limit on its time";
	for (const char *at = description; *at; at++) {
		out += *at == '$' ? sprintf(out, "%.*s", PBFT_PREFIX_TEXT_SIZE, step->arg[*++at - '1']) :
				    sprintf(out, "%c", *at);
		if (subject && subject->name[0] && at > description && !strncmp(at - 1, "$1", 2))
			out += sprintf(out, " (%s)", subject->name);
	}
	return text;
}

/* If enough administrators have signed, return why submit would refuse the change all the same. */
static const char *lockout_text(const struct signing *s)
{
	static char why[PBFT_REFUSAL_MAX];

	return !signatures_needed(s) && lockout_check(&s->ch, &s->proofs, s->before, s->after, why) ? why : "";
}

struct json_object *signing_json(const struct signing *s)
{
	const struct pbft_change *ch = &s->ch;
	struct json_object *o = json_object_new_object();
	struct json_object *steps = json_object_new_array(), *admins = json_object_new_array();

	put_u64(o, "change", ch->number);
	put_u64(o, "epoch", ch->epoch);
	put_json(o, "steps", steps);
	put_json(o, "signed", admins);
	put_u64(o, "needed", signatures_needed(s));
	put_string(o, "lockout", lockout_text(s));
	for (u32 i = 0; i < ch->n_steps; i++)
		json_object_array_add(steps,
				      json_object_new_string(describe_step(s->before, &ch->steps[i])));
	for (u32 i = 0; i < ch->n_signed; i++)
		json_object_array_add(admins, json_object_new_uint64(ch->signature[i].admin));
	return o;
}

/* Return the endpoint of the standby that @ch adds as the member @id of @c, or NULL. */
static const char *new_standby(const struct pbft_cluster *c, const struct pbft_change *ch, u64 id)
{
	u64 next = pbft_cluster_members(c);

	for (const struct pbft_step *s = ch->steps; s < ch->steps + ch->n_steps; s++)
		if (s->kind == pbft_step_kind("standby") && next++ == id)
			return s->arg[0];
	return NULL;
}

static void print_machines(FILE *f, const struct signing *s, const struct pbft_step *step)
{
	const struct pbft_cluster *c = s->before;
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];
	u64 id;

	for (u32 i = 0; i < step->kind->n_args; i++) {
		const enum argument a = argument_of(step->kind, i);

		if ((a != ARG_VOTER && a != ARG_STANDBY && a != ARG_REPLICA) ||
		    !pbft_number_from_text(&id, step->arg[i], PBFT_N_MAX))
			continue;
		if (id < pbft_cluster_members(c))
			fprintf(f, " (%" PRIu64 " is now %s%s%s)", id,
				pbft_node_endpoint(endpoint, &c->replicas[id]),
				c->replicas[id].name[0] ? " of " : "", c->replicas[id].name);
		else if (new_standby(c, &s->ch, id))
			fprintf(f, " (%" PRIu64 " is the new %s)", id, new_standby(c, &s->ch, id));
	}
}

void print_steps(FILE *f, const struct signing *s)
{
	const struct pbft_change *ch = &s->ch;

	fprintf(f, "change %" PRIu64 " in epoch %" PRIu64 ":\n", ch->number, ch->epoch);
	for (u32 i = 0; i < ch->n_steps; i++) {
		fprintf(f, "  %s", describe_step(s->before, &ch->steps[i]));
		print_machines(f, s, &ch->steps[i]);
		fputc('\n', f);
	}
}

static void print_change(FILE *f, const struct signing *s)
{
	const struct pbft_change *ch = &s->ch;

	print_steps(f, s);
	fprintf(f, "signed by %s", ch->n_signed ? "" : "nobody");
	for (u32 i = 0; i < ch->n_signed; i++)
		fprintf(f, "%s%s", i ? ", " : "",
			label_of("admin", admin_by_id(s->before, ch->signature[i].admin)).s);
	if (signatures_needed(s))
		fprintf(f, "; %u more must sign%s\n", signatures_needed(s), newcomer_text(s));
	else
		fprintf(f, "; %s\n", *lockout_text(s) ? lockout_text(s) : "it can be submitted");
}

/* In a pipe, the standard output carries the change. */
static int pipe_change(const struct signing *s)
{
	if (!wants_json)
		print_change(stderr, s);
	return print_file(s->cmd, "change", key_proofs_text(&s->proofs, &s->ch));
}

static int store_change(const struct signing *s, const char *path, bool changed)
{
	if (changed && write_change(s, path))
		return EXIT_FAILED;
	if (wants_json)
		print_json(signing_json(s));
	else
		print_change(stdout, s);
	return 0;
}

/*
 * Others may have changed the cluster since the file @c was written. If @ch shows that, and a
 * client's key is at hand, update the file. A failure leaves the refusal to validate_change().
 */
static int refresh(const struct command *cmd, struct pbft_cluster *c, const struct pbft_change *ch)
{
	const struct admin_options o = {
		.cluster_file = strdupa(c->path), .deadline = now_ns() + REFRESH_TIMEOUT,
	};
	struct admin_session *session;
	char key[PATH_MAX];

	if (ch->cluster != c->cfg.cluster || (ch->number <= c->change + 1ull && ch->epoch <= c->cfg.epoch) ||
	    !c->path[0] || !pbft_find_beside(key, c->path, "client.key"))
		return 0;
	if (!admin_connect(&session, cmd, &o))
		admin_fetch(session);
	admin_close(session);
	pbft_cluster_free(c);
	return load_cluster(cmd, c, o.cluster_file);
}

static int run_sign(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *key = NULL, *files[COPIES_MAX + 1] = {};
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &path },
		{ .name = "key", .letter = 'k', .value = &key },
	};
	struct pbft_cluster c = { 0 };
	struct signing s = { .cmd = cmd, .before = &c };
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), files, 1, COPIES_MAX) ?:
		 find_with_admins(cmd, &c, path) ?: load_change(cmd, &s.ch, &s.proofs, files) ?:
		 refresh(cmd, &c, &s.ch) ?: validate_change(&s) ?: key ? sign_with(&s, key) : 0;

	if (!rc)
		rc = strcmp(files[0], "-") ? store_change(&s, files[0], key) : pipe_change(&s);
	signing_free(&s);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_change = {
	.name = "change",
	.args = "[-c CLUSTERFILE] STEP...",
	.summary = "Print a change of the running cluster, to be signed and submitted.",
	.help =
	"  -c, --cluster FILE     the current cluster file; pbftctl members updates it\n"
	STEPS_HELP,
	.run = run_change,
};

const struct command cmd_sign = {
	.name = "sign",
	.args = "FILE... [-c CLUSTERFILE] [--key FILE]",
	.summary = "Print what a change does, and add an administrator's signature to it.",
	.help =
	"If FILE is -, the change passes from the standard input to the standard output. Of\n"
	"several copies, the first gets the new signature and those of the others.\n"
	"  -c, --cluster FILE  the cluster file; it is updated if the change is ahead of it\n"
	"  -k, --key FILE      the administrator's private key; without it nothing is signed\n",
	.run = run_sign,
};
