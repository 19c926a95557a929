// SPDX-License-Identifier: GPL-2.0
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <unistd.h>

#include "archive.h"
#include "lib/util/text.h"

#define DIGITS		6
#define SMALL_FILE_MAX	65536
#define LINE_MAX_BYTES	(PBFT_BASE64_LEN(PBFT_MVCC_VALUE_MAX) + 128)

static int os_failed(const char *path, char *why)
{
	const int rc = -errno;

	return pbft_explain(why, rc, "%.300s: %s", path, strerror(-rc));
}

static int is_part(const struct dirent *e)
{
	return strlen(e->d_name) == DIGITS && strspn(e->d_name, "0123456789") == DIGITS;
}

static int count_parts(struct pbft_archive *a, char *why)
{
	struct dirent **list;
	const int count = scandir(a->dir, &list, is_part, alphasort);

	if (count < 0)
		return os_failed(a->dir, why);
	for (int i = 0; i < count; i++) {
		a->parts += strtoul(list[i]->d_name, NULL, 10) == i + 1u && a->parts == (u32)i;
		free(list[i]);
	}
	free(list);
	return a->parts == (u32)count ? 0 : pbft_invalid(why, "its part %0*u is missing", DIGITS, a->parts + 1);
}

int pbft_archive_open(struct pbft_archive *a, const char *dir, int lock, char *why)
{
	const struct pbft_path rosters = pbft_path_in(dir, "rosters");
	int rc;

	*a = (struct pbft_archive){ .dir = dir, .fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) };
	if (a->fd < 0 || TEMP_FAILURE_RETRY(flock(a->fd, lock)))
		return os_failed(dir, why);
	rc = count_parts(a, why);
	if (rc || (!a->parts && access(rosters.s, F_OK)))
		return rc;
	return pbft_file_text(rosters.s, PBFT_CHAIN_MAX, &a->rosters, why, PBFT_PROOF_WHY_MAX);
}

void pbft_archive_close(struct pbft_archive *a)
{
	pbft_chain_free(&a->chain);
	free(a->rosters);
	if (a->fd >= 0)
		close(a->fd);
}

struct pbft_path pbft_part_path(const struct pbft_archive *a, u32 number)
{
	char name[16];

	sprintf(name, "%0*u", DIGITS, number);
	return pbft_path_in(a->dir, number ? name : ".new");
}

/* Put the part's number before the message of a failure. */
static int in_part(int rc, u32 number, char *why)
{
	char reason[PBFT_PROOF_WHY_MAX];

	return rc != -EBADMSG ? rc :
	       pbft_invalid(why, "in part %0*u, %.370s", DIGITS, number, strcpy(reason, why));
}

static int read_small(const struct pbft_path *part, const char *name, char **text, char *why)
{
	return pbft_file_text(pbft_path_in(part->s, name).s, SMALL_FILE_MAX, text, why, PBFT_PROOF_WHY_MAX);
}

static int parse_frontier(struct pbft_frontier *f, struct span rest, u64 most, char *why)
{
	struct span line;
	u64 size;

	return span_cut(&rest, '\n', &line) && span_number(line, &size) && size <= most &&
	       pbft_frontier_parse(f, size, &rest, false) && !rest.len ? 0 :
	       pbft_invalid(why, "the frontier is malformed");
}

int pbft_part_open(struct pbft_part *p, struct pbft_statement *head, const struct pbft_archive *a,
		   u32 number, char *why)
{
	const struct pbft_path dir = pbft_part_path(a, number);
	char *checkpoint = NULL, *frontier = NULL;
	int rc;

	*p = (struct pbft_part){};
	rc = read_small(&dir, "checkpoint", &checkpoint, why) ?:
	     read_small(&dir, "frontier", &frontier, why) ?:
	     pbft_checkpoint_verify(head, span_of_string(checkpoint), &a->chain, &p->signers, why) ?:
	     parse_frontier(&p->first, span_of_string(frontier), head->number, why);
	free(checkpoint);
	free(frontier);
	return in_part(rc, number, why);
}

/* ---- entries and values ------------------------------------------------------------------ */

struct lines {
	FILE *f;		/* NULL stands for an empty file */
	struct span line;	/* the next one; line.s is NULL unless it is complete */
	u64 taken, read;	/* the bytes before that line, and with it */
	char text[LINE_MAX_BYTES];
};

struct reader {
	struct lines entries, values;
	u8 key[PBFT_MVCC_LONG_KEY_MAX], value[PBFT_MVCC_VALUE_MAX];
};

static void advance(struct lines *l)
{
	const bool any = l->f && fgets(l->text, sizeof(l->text), l->f);
	struct span rest = { l->text, any ? strlen(l->text) : 0 };

	l->taken = l->read;
	l->read += rest.len ?: any;
	span_take(&rest, l->taken ? 0 : pbft_text_bom(rest.s, rest.len), &l->line);
	if (!span_cut(&rest, '\n', &l->line))
		l->line = (struct span){};
	l->line.len -= l->line.len && l->line.s[l->line.len - 1] == '\r';
}

static int open_lines(struct lines *l, const struct pbft_path *part, const char *name, char *why)
{
	const struct pbft_path path = pbft_path_in(part->s, name);

	l->f = fopen(path.s, "re");
	if (!l->f && errno != ENOENT)
		return os_failed(path.s, why);
	advance(l);
	return 0;
}

/* Check the next line of values if it is for the entry @e at @index. Return 1 if so, 0, or -EBADMSG. */
static int check_value(struct reader *r, const struct pbft_ledger_entry *e, u64 index, char *why)
{
	struct span rest = r->values.line, field;
	struct pbft_digest salt, commitment;
	u64 number;
	size_t len;

	if (!rest.s || !span_cut(&rest, '\t', &field) || !span_number(field, &number) || number != index)
		return 0;
	if (e->kind == PBFT_ENTRY_PUT && span_cut(&rest, '\t', &field) &&
	    span_base64(field, &salt, sizeof(salt))) {
		len = pbft_base64_size(rest.s, rest.len);
		if (len <= sizeof(r->value) && span_base64(rest, r->value, len)) {
			commitment = pbft_entry_commitment(&salt, (struct pbft_slice){ r->value, len });
			advance(&r->values);
			if (pbft_digest_eq(&commitment, &e->commitment))
				return 1;
		}
	}
	return pbft_invalid(why, "the value of entry %" PRIu64 " is not the one that the entry commits to", index);
}

static int read_entries(struct pbft_part *p, struct pbft_archive *a, struct reader *r,
			const struct pbft_statement *head, char *why)
{
	struct pbft_ledger_entry e;

	for (p->tree = p->first; p->tree.size < head->number; advance(&r->entries)) {
		int ret;

		if (!r->entries.line.s)
			return pbft_invalid(why, "%" PRIu64 " of the signed entries are missing",
					    head->number - p->tree.size);
		if (!pbft_entry_parse(&e, r->key, r->entries.line))
			return pbft_invalid(why, "line %" PRIu64 " of the entries is malformed",
					    p->tree.size - p->first.size + 1);
		ret = check_value(r, &e, p->tree.size, why);
		if (ret < 0)
			return ret;
		if (a->visit)
			a->visit(a, &e, ret);
		pbft_frontier_add(&p->tree, r->entries.line);
	}
	p->entries_len = r->entries.taken;
	p->values_len = r->values.taken;
	p->has_tail = r->entries.read > r->entries.taken || r->values.read > r->values.taken;
	return pbft_frontier_has_head(&p->tree, *head) ? 0 :
	       pbft_invalid(why, "the entries are not those that the voters have signed: some were changed, added, removed or reordered");
}

/* Only a value for a later entry, or a line that was cut short, can be left by an interruption. */
static int check_spare_value(const struct pbft_part *p, const struct lines *values, char *why)
{
	struct span rest = values->line, field;
	u64 number;

	if (rest.s ? span_cut(&rest, '\t', &field) && span_number(field, &number) && number >= p->tree.size :
		     !values->f || feof(values->f))
		return 0;
	return pbft_invalid(why, "a line of the values is malformed or out of order");
}

int pbft_part_read(struct pbft_part *p, struct pbft_archive *a, u32 number, char *why)
{
	const struct pbft_path dir = pbft_part_path(a, number);
	struct reader *r = calloc(1, sizeof(*r));
	struct pbft_statement head;
	int rc;

	if (!r)
		return -ENOMEM;
	rc = pbft_part_open(p, &head, a, number, why) ?: open_lines(&r->entries, &dir, "entries", why) ?:
	     open_lines(&r->values, &dir, "values", why) ?:
	     in_part(read_entries(p, a, r, &head, why) ?: check_spare_value(p, &r->values, why), number, why);
	for (struct lines **l = (struct lines *[]){ &r->entries, &r->values, NULL }; *l; l++) {
		if ((*l)->f && ferror((*l)->f))
			rc = pbft_explain(why, -EIO, "%.300s: a file cannot be read", dir.s);
		if ((*l)->f)
			fclose((*l)->f);
	}
	free(r);
	return rc;
}
