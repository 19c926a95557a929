// SPDX-License-Identifier: GPL-2.0
/* pbftctl verify DIR: checks each part of an archive, and how the parts fit together. */
#include <inttypes.h>
#include <sys/file.h>

#include "database.h"
#include "lib/ledger/archive.h"

struct audit {
	struct pbft_archive a;
	u64 entries, events, puts, values;
	struct moment {
		u64 revision, time;
	} first, last;			/* of the events */
	bool begins_late;
	struct json_object *holes;	/* an array of sentences */
	/* The compactions by clients since the last event, which may have made the next hole. */
	struct json_object *suspects;
	bool in_hole;			/* no event has followed the last hole yet */
	struct pbft_part part, before;
	u32 number;			/* of @part */
	bool repeats;			/* it has grown through the very tree with which @before ends */
};

static void __printf(2, 3) add_sentence(struct json_object *list, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	json_object_array_add(list, json_object_new_string(text));
}

/* List the suspects with the hole that precedes them. Without a hole, forget them. */
static void judge_suspects(struct audit *t)
{
	const size_t count = json_object_array_length(t->suspects);

	for (size_t i = 0; t->in_hole && i < count; i++)
		json_object_array_add(t->holes, json_object_get(json_object_array_get_idx(t->suspects, i)));
	if (count)
		json_object_array_del_idx(t->suspects, 0, count);
	t->in_hole = false;
}

static bool is_same_tree(const struct pbft_frontier *a, const struct pbft_frontier *b)
{
	return a->size == b->size && pbft_frontier_has_head(a, pbft_frontier_head(b));
}

static void visit(struct pbft_archive *a, const struct pbft_ledger_entry *e, bool has_value)
{
	struct audit *t = container_of(a, struct audit, a);

	progress_record();
	t->entries++;
	t->repeats |= is_same_tree(&t->part.tree, &t->before.tree);
	if (e->kind <= PBFT_ENTRY_DELETE) {
		t->last = (struct moment){ e->revision, e->author.time };
		t->first = t->events++ ? t->first : t->last;
		t->puts += e->kind == PBFT_ENTRY_PUT;
		t->values += has_value;
		judge_suspects(t);
	} else if (e->kind == PBFT_ENTRY_COMPACT && e->revision > t->last.revision) {
		const struct pbft_author by = pbft_author_of(&e->author);

		add_sentence(t->suspects, "%s has compacted the history to revision %" PRIu64 " at %s",
			     author_text(&by).s, e->revision, utc_text(by.time).s);
	} else if (e->kind == PBFT_ENTRY_GAP && (t->events || t->number > 1)) {
		add_sentence(t->holes, "the events between the revisions %" PRIu64 " and %" PRIu64 " were compacted before anybody had sealed them",
			     t->last.revision, e->revision);
		t->in_hole = true;
	} else if (e->kind == PBFT_ENTRY_GAP) {
		t->begins_late = true;
	}
}

/* The signers of a part vouch for the earlier ones only if it continues them. */
static void note_break(struct audit *t)
{
	const u64 first = t->part.first.size, end = t->before.tree.size;
	const u32 epoch = t->before.signers.roster.epoch;

	t->in_hole |= first > end;
	if (first > end)
		add_sentence(t->holes, "%" PRIu64 " entries, which are changes, receipts or compactions, are missing after revision %" PRIu64 ", with which part %u ends; that was signed in epoch %u",
			     first - end, t->last.revision, t->number - 1, epoch);
	else if (!is_same_tree(&t->part.first, &t->before.tree))
		add_sentence(t->holes, "part %u does not continue part %u, which was signed in epoch %u: the history has forked, as when all machines go back to copies of their disks",
			     t->number, t->number - 1, epoch);
}

static int check_part(const struct audit *t, char *why)
{
	const struct pbft_part *p = &t->part, *before = &t->before;

	if (p->has_tail)
		return pbft_invalid(why, "part %u ends with lines that nobody has signed; if pbft-kv log was interrupted, run it again",
				    t->number);
	if (p->first.size < before->tree.size &&
	    (t->repeats || is_same_tree(&p->tree, &before->tree) ||
	     (p->tree.size && is_same_tree(&p->tree, &before->first))))
		return pbft_invalid(why, "part %u repeats entries of the part before it, or belongs before that",
				    t->number);
	return 0;
}

static int read_parts(struct audit *t, char *why)
{
	struct pbft_statement head;
	int rc = 0;

	for (t->number = 1; !rc && t->number <= t->a.parts; t->number++) {
		t->before = t->part;
		t->repeats = false;
		rc = pbft_part_open(&t->part, &head, &t->a, t->number, why);
		if (!rc && t->number > 1)
			note_break(t);
		t->begins_late |= t->number == 1 && t->part.first.size;
		rc = rc ?: pbft_part_read(&t->part, &t->a, t->number, why) ?: check_part(t, why);
	}
	judge_suspects(t);
	return rc;
}

static void print_audit_json(struct audit *t, const struct pbft_signers *signers)
{
	struct json_object *o = json_object_new_object();

	put_string(o, "kind", "archive");
	put_u64(o, "parts", t->a.parts);
	put_u64(o, "entries", t->entries);
	put_u64(o, "events", t->events);
	put_u64(o, "puts", t->puts);
	put_u64(o, "values", t->values);
	put_u64(o, "first_revision", t->first.revision);
	put_string(o, "first_time", utc_text(t->first.time).s);
	put_u64(o, "last_revision", t->last.revision);
	put_string(o, "last_time", utc_text(t->last.time).s);
	put_bool(o, "begins_late", t->begins_late);
	put_json(o, "holes", json_object_get(t->holes));
	put_signers(o, signers);
	print_json(o);
}

static void print_audit(struct audit *t, const struct pbft_signers *signers)
{
	printf("entries  %" PRIu64 ", of which %" PRIu64 " are events\n", t->entries, t->events);
	printf("values   %" PRIu64 " of %" PRIu64 "\n", t->values, t->puts);
	if (t->events) {
		printf("first    %s, revision %" PRIu64 "\n", utc_text(t->first.time).s, t->first.revision);
		printf("last     %s, revision %" PRIu64 "\n", utc_text(t->last.time).s, t->last.revision);
	}
	print_signers(stdout, signers);
	if (t->begins_late)
		puts("The history before the first entry is not in the archive.");
	for (size_t i = 0; i < json_object_array_length(t->holes); i++)
		printf("hole     %s\n", json_object_get_string(json_object_array_get_idx(t->holes, i)));
}

int verify_archive(const struct command *cmd, const char *dir, const struct pbft_trust *trust)
{
	char why[PBFT_PROOF_WHY_MAX] = "out of memory";
	struct audit t = { .holes = json_object_new_array(), .suspects = json_object_new_array() };
	int rc = pbft_archive_open(&t.a, dir, LOCK_SH, why);

	t.a.visit = visit;
	progress_begin("verifying");
	rc = rc ?: !t.a.parts ? pbft_invalid(why, "it is no archive, or has no part yet") :
	     pbft_chain_read(&t.a.chain, span_of_string(t.a.rosters), trust, why) ?: read_parts(&t, why);
	progress_end();
	if (rc) {
		rc = failed(cmd, "%s proves nothing: %s", dir, why);
	} else {
		(wants_json ? print_audit_json : print_audit)(&t, &t.part.signers);
		rc = json_object_array_length(t.holes) ? EXIT_FINDINGS : 0;
	}
	json_object_put(t.holes);
	json_object_put(t.suspects);
	pbft_archive_close(&t.a);
	return rc;
}
