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
	/*
	 * The last compaction by a client. Only the next gap, or the entries that a part lacks before
	 * its first event, can be its doing.
	 */
	struct pbft_ledger_entry compaction;
	bool blames;
};

static void __printf(2, 3) add_hole(struct audit *t, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	json_object_array_add(t->holes, json_object_new_string(text));
}

static void blame(struct audit *t)
{
	const struct pbft_author a = pbft_author_of(&t->compaction.author);

	add_hole(t, "%s has compacted the history to revision %" PRIu64 " at %s", author_text(&a).s,
		 t->compaction.revision, utc_text(a.time).s);
}

static void visit(struct pbft_archive *a, const struct pbft_ledger_entry *e, bool has_value)
{
	struct audit *t = container_of(a, struct audit, a);

	progress_record();
	t->entries++;
	if (e->kind <= PBFT_ENTRY_DELETE) {
		t->last = (struct moment){ e->revision, e->author.time };
		t->first = t->events++ ? t->first : t->last;
		t->puts += e->kind == PBFT_ENTRY_PUT;
		t->values += has_value;
		t->blames = false;
	} else if (e->kind == PBFT_ENTRY_COMPACT) {
		t->compaction = *e;
		if (t->blames)
			blame(t);
	} else if (e->kind == PBFT_ENTRY_GAP && t->events) {
		add_hole(t, "the events between the revisions %" PRIu64 " and %" PRIu64 " were compacted before anybody had sealed them",
			 t->last.revision, e->revision);
		if (t->compaction.revision == e->revision && !t->blames)
			blame(t);
	} else if (e->kind == PBFT_ENTRY_GAP) {
		t->begins_late = true;
	}
}

static void compare(struct audit *t, u32 number, const struct pbft_frontier *end,
		    const struct pbft_frontier *first)
{
	t->blames = first->size > end->size;
	if (t->blames)
		add_hole(t, "%" PRIu64 " entries are missing before part %u, after revision %" PRIu64,
			 first->size - end->size, number, t->last.revision);
	else if (!pbft_frontier_has_head(first, pbft_frontier_head(end)))
		add_hole(t, "part %u does not continue part %u: the history has forked, as when all machines go back to copies of their disks",
			 number, number - 1);
}

static int read_parts(struct audit *t, struct pbft_part *p, char *why)
{
	struct pbft_frontier end;
	struct pbft_statement head;
	int rc = 0;

	for (u32 number = 1; !rc && number <= t->a.parts; number++) {
		end = p->tree;
		rc = pbft_part_open(p, &head, &t->a, number, why);
		if (!rc && number > 1)
			compare(t, number, &end, &p->first);
		t->begins_late |= number == 1 && p->first.size;
		rc = rc ?: pbft_part_read(p, &t->a, number, why);
		if (!rc && p->has_tail)
			rc = pbft_invalid(why, "part %u ends with lines that nobody has signed; if pbft-kv log was interrupted, run it again",
					  number);
	}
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
	struct audit t = { .holes = json_object_new_array() };
	struct pbft_part p = {};
	int rc = pbft_archive_open(&t.a, dir, LOCK_SH, why);

	t.a.visit = visit;
	progress_begin("verifying");
	rc = rc ?: !t.a.parts ? pbft_invalid(why, "it is no archive, or has no part yet") :
	     pbft_chain_read(&t.a.chain, span_of_string(t.a.rosters), trust, why) ?: read_parts(&t, &p, why);
	progress_end();
	if (rc) {
		rc = failed(cmd, "%s proves nothing: %s", dir, why);
	} else {
		(wants_json ? print_audit_json : print_audit)(&t, &p.signers);
		rc = json_object_array_length(t.holes) ? EXIT_FINDINGS : 0;
	}
	json_object_put(t.holes);
	pbft_archive_close(&t.a);
	return rc;
}
