// SPDX-License-Identifier: GPL-2.0
/* pbft-kv log and receipt. */
#include <inttypes.h>
#include <stdlib.h>

#include "lib/cli/output.h"
#include "mvcc.h"

static int exit_status(int err, const char *why)
{
	if (err)
		report_error("%s", err == PBFT_MVCC_KEY_NOT_FOUND ? "no such key" : why);
	return mvcc_status_of(err);
}

static int print_change(void *arg, const struct pbft_logged *c)
{
	const struct pbft_author *a = &c->author;
	const char *type = c->deleted ? "delete" : "put";
	char client[16] = "-";

	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_u64(o, "revision", c->revision);
		put_author(o, a);
		put_string(o, "type", type);
		put_bytes(o, "key", c->key.data, c->key.len);
		print_json_line(o);
	} else {
		if (a->client)
			sprintf(client, "%u", a->client);
		printf("%" PRId64 "\t%s\t%s\t%s\t%s", c->revision, utc_text(a->time).s, client,
		       a->name[0] ? a->name : "-", type);
		print_field(c->key);
		putchar('\n');
	}
	return pbft_output_ok() ? 0 : -EPIPE;
}

static void print_archived(const struct pbft_archived *r)
{
	struct json_object *o;

	if (!wants_json) {
		printf("%" PRIu64 " new entries, up to revision %" PRId64 "\n", r->entries, r->revision);
		return;
	}
	o = json_object_new_object();
	put_u64(o, "entries", r->entries);
	put_u64(o, "revision", r->revision);
	put_bool(o, "begins_late", r->begins_late);
	put_bool(o, "hole", r->hole);
	put_bool(o, "fork", r->fork);
	print_json_line(o);
}

static int archive(struct tool *t, const char *dir)
{
	char why[PBFT_PROOF_WHY_MAX];
	const bool shown = waiting(t);
	struct pbft_archived r;
	const int err = pbft_ledger_archive(t->client, dir, t->timeout, &r, why);

	waited(shown);
	if (!err)
		print_archived(&r);
	if (r.begins_late)
		report_error("warning: the archive begins after a compaction, so it lacks the earlier history");
	if (r.hole)
		report_error("the archive has a new hole, because the history was compacted before it was saved: update it more often, or keep more by \"pbftctl apply set Retain=TIME\"; pbftctl verify says what is missing");
	if (r.fork)
		report_error("the cluster's history does not continue the archive's, as when all machines go back to copies of their disks; the archive keeps both");
	if (err && r.is_local) {
		report_error("%s", why);
		return err == -EBADMSG || err == -ENOTEMPTY ? EXIT_NO : EXIT_OUTPUT;
	}
	return exit_status(err, why) ?: r.hole || r.fork ? EXIT_NO : EXIT_DONE;
}

int cmd_log(struct tool *t, int argc, char **argv)
{
	char why[PBFT_PROOF_WHY_MAX];
	int err;

	if (argc && t->revision) {
		report_error("--rev does not go with an archive, which continues where it ends");
		return EXIT_USAGE;
	}
	if (argc)
		return archive(t, argv[0]);
	err = pbft_ledger_log(t->client, t->revision, t->timeout, print_change, NULL, why);
	return pbft_output_ok() ? exit_status(err, why) : EXIT_OUTPUT;
}

int cmd_receipt(struct tool *t, int argc, char **argv)
{
	char why[PBFT_PROOF_WHY_MAX], *text = NULL;
	const bool shown = waiting(t);
	const int err = pbft_receipt_fetch(t->client, argv[0], strlen(argv[0]), t->timeout, &text, why);

	waited(shown);
	if (text && wants_json)
		print_json_string("receipt", text);
	else if (text)
		fputs(text, stdout);
	free(text);
	return exit_status(err, why);
}
