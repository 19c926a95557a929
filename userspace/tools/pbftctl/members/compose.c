// SPDX-License-Identifier: GPL-2.0
/*
 * Turns the words of a command line into a membership change. A signed change has only ids, so the
 * names of machines and clients are resolved here.
 */
#include <inttypes.h>
#include <unistd.h>

#include "change.h"
#include "lib/crypto/key_file.h"
#include "lib/cli/machine_names.h"
#include "lib/cli/suggest.h"
#include "lib/config/setting.h"
#include "tools/pbftctl/config/bundle.h"

/*
 * The maximum size in bytes of a change's steps. It leaves room in one operation for the signatures
 * of all administrators.
 */
#define STEPS_BYTES	(PBFT_OP_MAX - 128 * PBFT_ADMINS_MAX)

struct composer {
	const struct command *cmd;
	struct pbft_cluster known;	/* a shallow copy, with the standbys of earlier steps */
	const struct pbft_step_kind *step;	/* the step that lacks an argument */
	const struct pbft_step_kind *last;	/* the last step that a word has begun */
	char text[STEPS_BYTES];
	size_t len;
};

enum argument argument_of(const struct pbft_step_kind *kind, u32 i)
{
	static const char *const names[] = {
		[ARG_CLIENT] = "CLIENT", [ARG_VOTER] = "VOTER", [ARG_STANDBY] = "STANDBY",
		[ARG_REPLICA] = "REPLICA", [ARG_ENDPOINT] = "ENDPOINT", [ARG_PREFIX] = "PREFIX",
		[ARG_SETTING] = "KEY=VALUE", [ARG_PUBLIC_KEY] = "PUBLICKEY", [ARG_SIGN_KEY] = "SIGNKEY",
	};
	const char *name = kind->args;

	while (i--)
		name = strchr(name, ' ') + 1;
	for (enum argument a = 0; a < ARRAY_SIZE(names); a++)
		if (names[a] && !strncmp(name, names[a], strlen(names[a])))
			return a;
	return ARG_OTHER;
}

/* What does the text continue with? Ask the parser, because one word may have several tokens. */
static enum argument expected(struct composer *w)
{
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	const bool incomplete = pbft_change_parse(&ch, w->text, w->len, why) && ch.n_steps;
	const struct pbft_step *s = incomplete ? &ch.steps[ch.n_steps - 1] : NULL;
	enum argument next = incomplete ? ARG_OTHER : ARG_STEP;

	w->step = s ? s->kind : NULL;
	for (u32 i = 0; w->step && i < w->step->n_args; i++)
		if (s->arg[i] && !*s->arg[i])
			next = argument_of(w->step, i);
	pbft_change_free(&ch);
	return next;
}

static int add_word(struct composer *w, const char *word)
{
	w->len += snprintf(w->text + w->len, STEPS_BYTES - w->len, "\n%s", word);
	return 0;
}

static int add_id(struct composer *w, u64 id)
{
	w->len += snprintf(w->text + w->len, STEPS_BYTES - w->len, " %" PRIu64, id);
	return 0;
}

/* Steps that people expect, and what to use instead. */
static const char *const habits[][2] = {
	{ "grant", "use allow ROLE read|write PREFIX" },
	{ "role", "a role begins with its first rule: use allow ROLE read|write PREFIX" },
	{ "deny", "a role may only do what it is allowed: disallow ROLE PREFIX removes a rule" },
	{ "delete", "use revoke CLIENT, remove VOTER or forget STANDBY" },
	{ "promote", "use add STANDBY" },
	{ "limit", "use share ROLE PERCENT" },
	{ "unshare", "share ROLE 100 lifts a role's limit" },
	{ "unassign", "assign CLIENT all lifts a client's restriction" },
};

static int add_step(struct composer *w, const char *word)
{
	struct suggestion s = { .typed = word };

	w->last = pbft_step_kind(word) ?: w->last;
	if (!*word || pbft_step_kind(word) || !strcmp(word, "signed"))
		return add_word(w, word);
	for (size_t i = 0; i < ARRAY_SIZE(habits); i++)
		if (!strcmp(word, habits[i][0]))
			return usage_error(w->cmd, "%s is not a step of a change; %s", word, habits[i][1]);
	if (strchr(word, '=') && strchr(word, '=')[1])
		return usage_error(w->cmd, "%s is not a step of a change: write \"set %s\"", word, word);
	if (!access(word, F_OK))
		return usage_error(w->cmd, "%s is not a step of a change, but a file: pbftctl sign and submit take a change from a file, and a prefix such as '*' needs quotes",
				   word);
	for (size_t i = 0; pbft_step_kind_at(i); i++)
		suggest(&s, pbft_step_kind_at(i)->name);
	if (w->last && !s.best)
		return usage_error(w->cmd, "%s is not a step of a change, and the step %s takes %s%s; \"pbftctl help steps\" lists the steps",
				   word, w->last->name, w->last->n_args ? "only " : "no argument", w->last->args);
	return usage_error(w->cmd, "%s is not a step of a change%s; \"pbftctl help steps\" lists the steps and their arguments",
			   word, did_you_mean(&s));
}

static int add_member(struct composer *w, const char *word, enum member_kind kind)
{
	const struct pbft_node *node;
	char err[1024];
	u64 id;

	if (!*word || pbft_number_from_text(&id, word, U64_MAX))
		return add_word(w, word);
	node = find_machine(&w->known, word, kind, err, sizeof(err));
	if (node)
		return add_id(w, node->id);
	return failed(w->cmd, "%s%s", err, kind != STANDBY_MEMBER ? "" :
		      ", and \"pbftctl invite MACHINE\" with --add or --replace brings in a new machine");
}

static int add_client(struct composer *w, const char *word)
{
	u64 id;

	if (!pbft_names_client(word))
		return add_word(w, word);
	return find_client(w->cmd, &w->known, word, &id) ?: add_id(w, id);
}

static int add_endpoint(struct composer *w, const char *word)
{
	const u32 id = pbft_cluster_members(&w->known);
	struct pbft_node node = { .id = id };
	char endpoint[ENDPOINT_MAX];

	if (strchr(word, ':'))
		snprintf(endpoint, sizeof(endpoint), "%s", word);
	else if (complete_endpoint(w->cmd, endpoint, word))
		return EXIT_USAGE;
	if (w->step == pbft_step_kind("standby") && id < PBFT_N_MAX &&
	    !pbft_node_set_endpoint(&node, endpoint)) {
		w->known.replicas[id] = node;
		w->known.n_standbys++;
	}
	return add_word(w, strchr(word, ':') ? word : endpoint);
}

/* A change is ASCII, so write microseconds as "us". */
static char *without_micro(char *word)
{
	for (char *at; (at = strstr(word, "\u00b5s") ?: strstr(word, "\u03bcs"));) {
		*at = 'u';
		memmove(at + 1, at + 2, strlen(at + 1));
	}
	return word;
}

/* @next is the word after @word, or NULL. */
static int add_setting(struct composer *w, const char *word, const char *next)
{
	char name[64];
	struct suggestion s = { .typed = name };

	if (!strchr(word, '=') && next && !pbft_step_kind(next))
		return usage_error(w->cmd, "the step set takes KEY=VALUE as one word, such as Window=128");
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, "="), word);
	for_each_setting(k)
		suggest(&s, k->name);
	/* The parser of the cluster file explains a wrong case, and all wrong values. */
	if (!strchr(word, '=') || (s.best && !s.distance))
		return add_word(w, without_micro(strdupa(word)));
	return failed(w->cmd, "set: unknown key %s in [Cluster]%s; \"pbftctl help settings\" lists the keys",
		      name, did_you_mean(&s));
}

int refuse_private_key(const struct command *cmd, const struct pbft_cluster *c, const char *word)
{
	bool is_private = strstr(word, "=" PBFT_PRIVATE_MARK);
	u8 key[32], derived[32];

	if (pbft_key_from_text(key, word))
		is_private = (!pbft_pubkey(derived, key) && pbft_cluster_by_key(c, derived)) ||
			     (!pbft_sign_key(derived, key) && pbft_cluster_admin(c, derived));
	explicit_bzero(key, sizeof(key));
	return is_private ? failed(cmd, "a private key was given in place of a public one: give what pbftctl pubkey prints for it") : 0;
}

static int add_key(struct composer *w, const char *word, const char *option)
{
	u8 key[32];

	if (pbft_key_from_text(key, word))
		return add_word(w, strndupa(word, PBFT_KEY_TEXT_LEN));
	if (access(word, F_OK))
		return add_word(w, word);
	return failed(w->cmd, "%s is a file, and the step %s takes a public key: write $(pbftctl pubkey %s%s), or $(cat %s) if the file has the public key",
		      word, w->step->name, option, word, word);
}

/*
 * Append @word as one token, by percent-encoding the bytes that would end it. Otherwise the prefix
 * /a#b would grant access to all of /a.
 */
static int add_prefix(struct composer *w, const char *word)
{
	if (!*word)
		return usage_error(w->cmd, "a prefix is empty: for every key, write '*'");
	w->text[w->len++] = ' ';
	for (const u8 *c = (const u8 *)word; *c && w->len < STEPS_BYTES; c++)
		w->len += snprintf(w->text + w->len, STEPS_BYTES - w->len,
				   *c > ' ' && *c <= '~' && *c != '#' ? "%c" : "%%%02X", *c);
	return 0;
}

static int add(struct composer *w, const char *word, const char *next)
{
	const enum argument argument = expected(w);

	if (refuse_private_key(w->cmd, &w->known, word))
		return EXIT_FAILED;
	/* A word with several tokens, or with a comment, is text of the change as it stands. */
	if (argument != ARG_PREFIX && word[strcspn(word, " \t\n\v\f\r#")] &&
	    !pbft_key_from_text((u8[32]) { 0 }, word))
		return add_word(w, word);
	switch (argument) {
	case ARG_STEP:
		return add_step(w, word);
	case ARG_CLIENT:
		return add_client(w, word);
	case ARG_VOTER:
		return add_member(w, word, VOTING_MEMBER);
	case ARG_STANDBY:
		return add_member(w, word, STANDBY_MEMBER);
	case ARG_REPLICA:
		return add_member(w, word, ANY_MEMBER);
	case ARG_ENDPOINT:
		return add_endpoint(w, word);
	case ARG_PREFIX:
		return add_prefix(w, word);
	case ARG_SETTING:
		return add_setting(w, word, next);
	case ARG_PUBLIC_KEY:
		return add_key(w, word, "");
	case ARG_SIGN_KEY:
		return add_key(w, word, "--sign ");
	default:
		return add_word(w, word);
	}
}

static bool applies(const char *text, size_t len, const struct pbft_cluster *c)
{
	struct pbft_cluster *now = NULL, *next = NULL;
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	const bool valid = !pbft_change_parse(&ch, text, len, why) &&
			   !pbft_change_apply(&ch, c, 1, PBFT_CLUSTER_VERSION_MAX, &now, &next, why);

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

int compose(const struct command *cmd, struct pbft_change *ch, const struct pbft_cluster *c,
	    const char **words)
{
	struct composer w = { .cmd = cmd, .known = *c };
	char why[PBFT_REFUSAL_MAX] = "out of memory";

	w.len = sprintf(w.text, "cluster 0x%016" PRIx64 " epoch %u change %u", c->cfg.cluster,
			c->cfg.epoch, c->change + 1);
	for (; *words && w.len < STEPS_BYTES; words++) {
		const int rc = add(&w, words[0], words[1]);

		if (rc)
			return rc;
	}
	if (w.len >= STEPS_BYTES)
		return failed(cmd, "a change has at most %zu bytes: split it in two", sizeof(w.text) - 1);
	w.len = restore_defaults(w.text, w.len, c);
	return pbft_change_parse(ch, w.text, w.len, why) ? usage_error(cmd, "%s", why) : 0;
}
