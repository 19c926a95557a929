// SPDX-License-Identifier: GPL-2.0
/* pbftctl change and sign: write and sign a membership change. Both work without the cluster. */
#include <inttypes.h>

#include "tools/pbftctl/common/daemons.h"
#include "tools/pbftctl/config/directory.h"
#include "lib/util/text.h"
#include "lib/util/file.h"
#include "lockout.h"
#include "lib/membership/members.h"
#include "tools/pbftctl/common/pbftctl.h"

/*
 * The maximum size in bytes of a change's steps. It leaves room in one operation for the signatures
 * of all administrators.
 */
#define STEPS_BYTES	(PBFT_OP_MAX - 128 * PBFT_ADMINS_MAX)

int find_with_admins(const struct command *cmd, struct pbft_cluster *c, const char *path)
{
	return find_cluster(cmd, c, path) ?: c->n_admins ? 0 :
	       failed(cmd, "the cluster file has no [Admin] section, so the membership cannot be changed: add administrators with \"pbftctl found\"");
}

int load_change(const struct command *cmd, struct pbft_change *ch, struct key_proofs *proofs,
		const char *path)
{
	char err[512] = "out of memory", *text;
	int rc;

	if (pbft_file_text(path, 1 << 20, &text, err, sizeof(err)))
		return failed(cmd, "%s", err);
	pbft_text_normalize(text);
	key_proofs_parse(proofs, text);
	rc = pbft_change_parse(ch, text, strlen(text), err);
	free(text);
	return rc ? failed(cmd, "%s: %s", path, err) : 0;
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

/*
 * Check the membership change @ch by applying it to a copy of @c. Set *@after to the configuration
 * that would take effect at once, without the steps that wait for the next epoch. The caller frees
 * it with pbft_cluster_close().
 */
static int validate_change(const struct command *cmd, const struct pbft_change *ch,
			   const struct pbft_cluster *c, struct pbft_cluster **after)
{
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	struct pbft_cluster *now, *next;
	int rc = 0;

	if (ch->cut_word && pbft_change_edits_rules(ch))
		return failed(cmd, "a # within a word begins a comment, and could shorten a prefix: write %%23, or put a space before the comment");
	if (pbft_change_verify(ch, c, why))
		return failed(cmd, "%s, according to the cluster file; if that file is out of date, \"pbftctl members\" updates it", why);
	if (pbft_change_apply(ch, c, 1, &now, &next, why))
		return failed(cmd, "%s", why);
	*after = now;
	warn_of_overrides(cmd, ch);
	if (now->retain && !c->retain)
		failed(cmd, "warning: clients and gateways of 0.2.0 or older cannot read Retain, and are cut off by the next epoch: upgrade them first");
	if (next && next->cfg.clock_skew && next->cfg.clock_skew <
	    min_t(u64, NSEC_PER_MSEC, c->cfg.clock_skew ?: U64_MAX))
		rc = failed(cmd, "with a ClockSkew below 1ms no batch would be accepted: is the unit right?");
	pbft_cluster_close(next);
	return rc;
}

/* ---- change ---------------------------------------------------------------------------- */

/*
 * Append @word to @text as one token, by percent-encoding the bytes that would end it. Otherwise
 * the prefix /a#b would grant access to all of /a.
 */
static size_t add_prefix(char text[STEPS_BYTES], size_t len, const char *word)
{
	text[len++] = ' ';
	for (const u8 *c = (const u8 *)word; *c && len < STEPS_BYTES; c++)
		len += snprintf(text + len, STEPS_BYTES - len,
				*c > ' ' && *c <= '~' && *c != '#' ? "%c" : "%%%02X", *c);
	return len;
}

/* Does the change that begins with the @len bytes of @text continue with a prefix? */
static bool expects_prefix(const char *text, size_t len)
{
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	const bool incomplete = pbft_change_parse(&ch, text, len, why) && ch.n_steps;
	const struct pbft_step *s = incomplete ? &ch.steps[ch.n_steps - 1] : NULL;
	const char *last = s && s->kind && strstr(s->kind->args, "PREFIX") ?
			   s->arg[s->kind->n_args - 1] : NULL;
	const bool expects = last && !*last;

	pbft_change_free(&ch);
	return expects;
}

static bool applies(const char *text, size_t len, const struct pbft_cluster *c)
{
	struct pbft_cluster *now = NULL, *next = NULL;
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	const bool valid = !pbft_change_parse(&ch, text, len, why) &&
			   !pbft_change_apply(&ch, c, 1, &now, &next, why);

	pbft_change_free(&ch);
	if (valid) {
		pbft_cluster_close(now);
		pbft_cluster_close(next);
	}
	return valid;
}

/*
 * init raises two settings above their defaults, and they may not fit a lower Window or BatchBytes.
 * If the user has not named them, add the steps that restore the defaults. Return the new length.
 */
static size_t restore_defaults(char text[STEPS_BYTES], size_t len, const struct pbft_cluster *c)
{
	const u32 named = (strcasestr(text, "CheckpointInterval") ? 1 : 0) |
			  (strcasestr(text, "InlineMax") ? 2 : 0);

	for (u32 steps = 0; steps < 4; steps++) {
		const size_t end = len + snprintf(text + len, STEPS_BYTES - len, "%s%s",
						  steps & 1 ? "\nset CheckpointInterval=64" : "",
						  steps & 2 ? "\nset InlineMax=1024" : "");

		if (!(steps & named) && end < STEPS_BYTES && applies(text, end, c))
			return end;
	}
	return len;
}

/* Does the first argument of @s stand for a client that exists? */
static bool takes_client(const struct pbft_step *s)
{
	return s->kind && !strncmp(s->kind->args, "CLIENT", strlen("CLIENT"));
}

/* Does the change that begins with the @len bytes of @text continue with a client? */
static bool expects_client(const char *text, size_t len)
{
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	const bool incomplete = pbft_change_parse(&ch, text, len, why) && ch.n_steps;
	const struct pbft_step *s = incomplete ? &ch.steps[ch.n_steps - 1] : NULL;
	const bool expects = s && takes_client(s) && !*s->arg[0];

	pbft_change_free(&ch);
	return expects;
}

static int compose(const struct command *cmd, struct pbft_change *ch, const struct pbft_cluster *c,
		   const char **words)
{
	char text[STEPS_BYTES], why[PBFT_REFUSAL_MAX] = "out of memory";
	size_t len = sprintf(text, "cluster 0x%016" PRIx64 " epoch %u change %u", c->cfg.cluster,
			     c->cfg.epoch, c->change + 1);
	u64 id;

	for (; *words && len < sizeof(text); words++) {
		if (pbft_names_client(*words) && expects_client(text, len)) {
			if (find_client(cmd, c, *words, &id))
				return EXIT_FAILED;
			len += snprintf(text + len, sizeof(text) - len, " %" PRIu64, id);
		} else if (!expects_prefix(text, len)) {
			len += snprintf(text + len, sizeof(text) - len, "\n%s", *words);
		} else if (**words) {
			len = add_prefix(text, len, *words);
		} else {
			return usage_error(cmd, "a prefix is empty: for every key, write '*'");
		}
	}
	if (len >= sizeof(text))
		return failed(cmd, "a change has at most %zu bytes: split it in two", sizeof(text) - 1);
	len = restore_defaults(text, len, c);
	return pbft_change_parse(ch, text, len, why) ? usage_error(cmd, "%s", why) : 0;
}

/*
 * A change names its epoch. An epoch may have ended since the file was written, in particular by
 * itself after pbftctl invite, so ask the members.
 */
static int find_current(const struct command *cmd, struct pbft_cluster *c, const char *path)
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
	struct pbft_cluster c = { 0 }, *after = NULL;
	struct pbft_change ch = { 0 };
	int rc;

	if (!words)
		return failed(cmd, "out of memory");
	rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), words, 1, argc) ?:
		     find_current(cmd, &c, path)				 ?:
		     compose(cmd, &ch, &c, words)				 ?:
		     validate_change(cmd, &ch, &c, &after)			 ?:
		     print_file(cmd, "change", pbft_change_text(&ch));
	pbft_cluster_close(after);
	pbft_change_free(&ch);
	pbft_cluster_free(&c);
	free(words);
	return rc;
}

/* ---- sign ------------------------------------------------------------------------------ */

/* A membership change that is being signed. */
struct signing {
	const struct command *cmd;
	struct pbft_cluster before, *after;
	struct pbft_change ch;
	struct key_proofs proofs;
};

static int add_signature(struct signing *s, const u8 key[32])
{
	struct pbft_change *ch = &s->ch;
	const struct pbft_node *admin;
	u8 sign_key[32];

	if (pbft_sign_key(sign_key, key))
		return failed(s->cmd, "cannot derive the SignKey: libcrypto lacks Ed25519 or memory");
	admin = pbft_cluster_admin(&s->before, sign_key);
	if (!admin) {
		admin = pbft_cluster_admin(s->after, sign_key);
		if (!admin)
			return failed(s->cmd, "the key belongs to no administrator in the cluster file or in the change; init has written the first one's key to admin.key");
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

static int sign(struct signing *s, const char *key_path, const char *path)
{
	u8 key[32], public_key[32];
	char *text;
	int rc = load_key(s->cmd, key, public_key, key_path) ?: add_signature(s, key);

	explicit_bzero(key, sizeof(key));
	if (rc)
		return rc;
	text = key_proofs_text(&s->proofs, &s->ch);
	rc = text ? pbft_file_replace(path, text, strlen(text)) : -ENOMEM;
	free(text);
	return rc ? failed(s->cmd, "%s cannot be written: %s", path, strerror(-rc)) : 0;
}

static const char *describe_step(const struct pbft_cluster *c, const struct pbft_step *step)
{
	static char text[512 + PBFT_CLIENT_NAME_MAX + 3 * PBFT_PREFIX_TEXT_SIZE];
	const struct pbft_node *client = NULL;
	const char *description = step->kind->description;
	char *out = text;
	u64 id;

	if (takes_client(step) && pbft_number_from_text(&id, step->arg[0], U32_MAX))
		client = pbft_cluster_client(c, id);
	if (step->kind == pbft_step_kind("assign") && !strcmp(step->arg[1], PBFT_NO_ROLE))
		description = "client $1 has no role, and may read and write every key";
	if (step->kind == pbft_step_kind("allow") && !strcmp(step->arg[2], "*"))
		description = "the role $1 may $2 every key";
	for (const char *at = description; *at; at++)
		out += *at == '$' ? sprintf(out, "%.*s", PBFT_PREFIX_TEXT_SIZE, step->arg[*++at - '1']) :
				    sprintf(out, "%c", *at);
	if (client && client->name[0])
		sprintf(out, " (%s)", client->name);
	return text;
}

static void print_as_json(const struct signing *s, u32 needed, const char *lockout)
{
	const struct pbft_change *ch = &s->ch;
	struct json_object *o = json_object_new_object();
	struct json_object *steps = json_object_new_array(), *admins = json_object_new_array();

	put_u64(o, "change", ch->number);
	put_u64(o, "epoch", ch->epoch);
	put_json(o, "steps", steps);
	put_json(o, "signed", admins);
	put_u64(o, "needed", needed);
	put_string(o, "lockout", lockout);
	for (u32 i = 0; i < ch->n_steps; i++)
		json_object_array_add(steps,
				      json_object_new_string(describe_step(&s->before, &ch->steps[i])));
	for (u32 i = 0; i < ch->n_signed; i++)
		json_object_array_add(admins, json_object_new_uint64(ch->signature[i].admin));
	print_json(o);
}

static void print_change(const struct signing *s, u32 needed, const char *lockout)
{
	const struct pbft_change *ch = &s->ch;

	printf("change %" PRIu64 " in epoch %" PRIu64 ":\n", ch->number, ch->epoch);
	for (u32 i = 0; i < ch->n_steps; i++)
		printf("  %s\n", describe_step(&s->before, &ch->steps[i]));
	printf("signed by %s", ch->n_signed ? "" : "nobody");
	for (u32 i = 0; i < ch->n_signed; i++)
		printf("%sadmin %" PRIu64, i ? ", " : "", ch->signature[i].admin);
	if (needed)
		printf("; %u more must sign\n", needed);
	else if (*lockout)
		printf("; %s\n", lockout);
	else
		puts("; it can be submitted");
}

static int run_sign(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *key = NULL, *file = NULL;
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &path },
		{ .name = "key", .letter = 'k', .value = &key },
	};
	struct signing s = { .cmd = cmd };
	char lockout[PBFT_REFUSAL_MAX] = "";
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &file, 1, 1) ?:
		 find_with_admins(cmd, &s.before, path) ?:
		 load_change(cmd, &s.ch, &s.proofs, file) ?:
		 validate_change(cmd, &s.ch, &s.before, &s.after);

	if (!rc && key)
		rc = sign(&s, key, file);
	if (!rc) {
		const u32 needed = s.before.approvals - min(s.before.approvals, s.ch.n_signed);

		if (!needed)
			lockout_check(&s.ch, &s.proofs, &s.before, s.after, lockout);
		(wants_json ? print_as_json : print_change)(&s, needed, lockout);
	}
	pbft_change_free(&s.ch);
	pbft_cluster_close(s.after);
	pbft_cluster_free(&s.before);
	return rc;
}

const struct command cmd_change = {
	.name = "change",
	.args = "[-c CLUSTERFILE] STEP...",
	.summary = "Print a change of the running cluster, to be signed and submitted.",
	.help =
	"  -c, --cluster FILE     the current cluster file; pbftctl members updates it\n"
	"These steps take effect immediately:\n"
	"  client ID PUBLICKEY    register a client\n"
	"  revoke CLIENT          remove a client, given by its id or name\n"
	"  rotate CLIENT PUBLICKEY\n"
	"                         replace the key of a client\n"
	"  name CLIENT NAME       name a client, as pbftctl invite does\n"
	"  allow ROLE read|write PREFIX\n"
	"                         let a role access the keys with a prefix; write includes\n"
	"                         read; '*' is every key, and %XX is any byte\n"
	"  disallow ROLE PREFIX   remove that rule\n"
	"  assign CLIENT ROLE|all limit a client to a role, or lift the limit\n"
	"  share ROLE PERCENT     limit a role to a part of the replicas' time; 100 lifts it\n"
	"  standby ENDPOINT PUBLICKEY SIGNKEY\n"
	"                         add a standby, which gets the next free id\n"
	"  forget STANDBY         remove a standby\n"
	"  admin ID SIGNKEY       add an administrator, or replace an administrator's key; the\n"
	"                         change must also be signed with the new key\n"
	"  dismiss ID             remove an administrator\n"
	"  set Approvals=K, set ReplaceAfter=TIME, set Retain=TIME|forever|unset\n"
	"  drop                   cancel the pending change\n"
	"These steps start a new epoch, in which all voters have new keys:\n"
	"  replace VOTER STANDBY  replace a voter with a standby; the two swap ids\n"
	"  add STANDBY            promote a standby to voter, with the id after the last\n"
	"                         voter's\n"
	"  remove VOTER           demote a voter to standby; the last voter takes its id\n"
	"  move ID ENDPOINT       change the endpoint of a replica\n"
	"  set KEY=VALUE          change any other [Cluster] setting, such as Window=128\n"
	"  weigh VOTER WEIGHT     set the weight of a voter\n"
	"  rekey                  renew the keys without changing anything else\n"
	"Ids refer to the current cluster file.\n",
	.run = run_change,
};

const struct command cmd_sign = {
	.name = "sign",
	.args = "FILE [-c CLUSTERFILE] [--key FILE]",
	.summary = "Print what a change does, and add an administrator's signature to it.",
	.help =
	"  -c, --cluster FILE  the current cluster file\n"
	"  -k, --key FILE      the administrator's private key; without it nothing is signed\n",
	.run = run_sign,
};
