// SPDX-License-Identifier: GPL-2.0
/* Reads a change from the copies that administrators have signed side by side. */
#include <inttypes.h>

#include "change.h"
#include "lib/util/file.h"
#include "lib/util/text.h"

#define FILE_MAX	(1u << 20)

struct copies {
	const struct command *cmd;
	struct pbft_change *ch;		/* the first copy, which collects the signatures */
	struct key_proofs *proofs;
	const char *first, *path;
};

static const char *step_text(char text[256], const struct pbft_change *ch, u32 i)
{
	const struct pbft_step *s = &ch->steps[i];

	if (i >= ch->n_steps)
		return "no such step";
	snprintf(text, 256, "\"%s", s->kind->name);
	for (u32 arg = 0; arg < s->kind->n_args; arg++)
		sprintf(strchr(text, 0), " %.70s", s->arg[arg]);
	return strcat(text, "\"");
}

static bool same_step(const struct pbft_step *a, const struct pbft_step *b)
{
	for (u32 i = 0; a->kind == b->kind && i < a->kind->n_args; i++)
		if (strcmp(a->arg[i], b->arg[i]))
			return false;
	return a->kind == b->kind;
}

static int refuse_other_change(const struct copies *c, const struct pbft_change *other)
{
	const struct pbft_change *ch = c->ch;
	char a[256], b[256];
	u32 i = 0;

	while (i < min(ch->n_steps, other->n_steps) && same_step(&ch->steps[i], &other->steps[i]))
		i++;
	if (i < max(ch->n_steps, other->n_steps))
		return failed(c->cmd, "the copies differ in step %u: %s has %s, and %s has %s; all administrators must sign the same text",
			      i + 1, c->first, step_text(a, ch, i), c->path, step_text(b, other, i));
	return failed(c->cmd, "the copies differ in their lines cluster, epoch and change: %s is change %" PRIu64 " in epoch %" PRIu64 ", and %s change %" PRIu64 " in epoch %" PRIu64,
		      c->first, ch->number, ch->epoch, c->path, other->number, other->epoch);
}

/* A key gives a text only one signature, so of two different ones at least one is false. */
static int merge_signatures(const struct copies *c, const struct pbft_change *other)
{
	struct pbft_change *ch = c->ch;

	for (u32 j = 0; j < other->n_signed; j++) {
		u32 i = 0;

		while (i < ch->n_signed && ch->signature[i].admin != other->signature[j].admin)
			i++;
		if (i == PBFT_ADMINS_MAX)
			return failed(c->cmd, "%s: the copies have more than %u signatures", c->path, i);
		if (i == ch->n_signed)
			ch->signature[ch->n_signed++] = other->signature[j];
		else if (memcmp(ch->signature[i].b, other->signature[j].b, PBFT_SIGNATURE_LEN))
			return failed(c->cmd, "%s has another signature of admin %" PRIu64 " than an earlier copy; \"pbftctl sign FILE\" shows which copy is damaged",
				      c->path, ch->signature[i].admin);
	}
	return 0;
}

static int add_copy(struct copies *c, const char *text, size_t len)
{
	struct pbft_change other = {}, *ch = c->first ? &other : c->ch;
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	int rc = 0;

	if (pbft_change_parse(ch, text, len, why))
		rc = failed(c->cmd, "%s: %s; \"pbftctl change STEP...\" prints a change", c->path, why);
	else if (c->first)
		rc = pbft_digest_eq(&other.digest, &c->ch->digest) ? merge_signatures(c, &other) :
								     refuse_other_change(c, &other);
	c->first = c->first ?: c->path;
	pbft_change_free(&other);
	return rc;
}

/* Remove the marks that precede a line if it was quoted in a message, or began a saved file. */
static void unquote(char *text)
{
	for (char *line = text; line; line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL) {
		const size_t bom = pbft_text_bom(line, strnlen(line, 3));

		memset(line, ' ', bom + strspn(line + bom, " \t>"));
	}
}

/* A file may have several copies, each of which begins with the line "cluster 0x...". */
static int add_file(struct copies *c, char *text)
{
	const char *copy = text, *next = text;
	int rc = 0;

	unquote(text);
	key_proofs_parse(c->proofs, text);
	for (u32 count = 0; !rc && next; next = strchr(next + 1, '\n')) {
		if (!strncmp(next + strspn(next, " \n"), "cluster 0x", strlen("cluster 0x"))) {
			next += strspn(next, " \n");
			rc = count++ ? add_copy(c, copy, next - copy) : 0;
			copy = count > 1 ? next : copy;
		}
		if (!*next)
			break;
	}
	return rc ?: add_copy(c, copy, strlen(copy));
}

int load_change(const struct command *cmd, struct pbft_change *ch, struct key_proofs *proofs,
		const char *const *paths)
{
	struct copies c = { .cmd = cmd, .ch = ch, .proofs = proofs };
	char err[512], *text;
	int rc = 0;

	for (; !rc && *paths; paths++) {
		c.path = *paths;
		if (pbft_file_text(strcmp(c.path, "-") ? c.path : "/dev/stdin", FILE_MAX, &text, err,
				   sizeof(err)))
			return failed(cmd, "%s%s", err, !pbft_step_kind(c.path) ? "" :
				      "; this command takes a file, and pbftctl apply takes steps");
		rc = add_file(&c, text);
		free(text);
	}
	return rc;
}
